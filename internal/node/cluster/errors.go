package cluster

import (
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/node/logdirs"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Kind classifies startup errors.
type Kind int

const (
	// Misconfigured means that the options are invalid.
	Misconfigured Kind = iota + 1
	// Unreachable means that ZooKeeper does not answer.
	Unreachable
	// Refused means that the id, address or log directory belongs to another process,
	// or that credentials are not accepted.
	Refused
)

// Error is an error of a known kind. Its text is that of Err.
type Error struct {
	Kind Kind
	Err  error
}

// Error returns the text of Err.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

func misconfigured(err error) error { return &Error{Misconfigured, err} }

func refused(format string, args ...any) error { return &Error{Refused, fmt.Errorf(format, args...)} }

func unreachable(servers string, err error) error {
	if errors.Is(err, zkstore.ErrRefused) {
		return &Error{Refused, err}
	}
	return &Error{Unreachable, fmt.Errorf("reach ZooKeeper %s: %w", servers, err)}
}

// logDirError gives an error of package logdirs its Kind. I/O errors have none.
func logDirError(err error) error {
	switch {
	case err == nil || logdirs.IsIO(err):
		return err
	case errors.Is(err, logdirs.ErrDuplicate):
		return misconfigured(err)
	}
	return &Error{Refused, err}
}
