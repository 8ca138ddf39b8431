package cmdutil

import (
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
)

// ErrSilent fails a command that has already printed the reason.
var ErrSilent = errors.New("already reported")

// codeError is an error whose exit code does not follow from its kind.
type codeError struct {
	code int
	err  error
}

func (e *codeError) Error() string { return e.err.Error() }

func (e *codeError) Unwrap() error { return e.err }

// WithCode makes err end the program with this exit code.
func WithCode(code int, err error) error { return &codeError{code, err} }

// UsageError returns an error with exit code 2.
func UsageError(format string, args ...any) error { return errkind.Usage.Errorf(format, args...) }

var exitCodes = map[errkind.Kind]int{errkind.Other: 1, errkind.Usage: 2, errkind.Unreachable: 3, errkind.Refused: 4, errkind.Partial: 5}

// ExitCode returns the exit code for err, as listed in the help.
func ExitCode(err error) int {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*codeError](err); ok {
		return e.code
	}
	return exitCodes[kindOf(err)]
}

// kindOf is like errkind.Of, and also knows the errors of the configuration and of a locked data folder.
func kindOf(err error) errkind.Kind {
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		return e.Kind
	}
	switch {
	case errors.As(err, new(*config.ValueError)):
		return errkind.Usage
	case errors.As(err, new(*zkfiles.LockedError)):
		return errkind.Refused
	}
	return errkind.Of(err)
}
