package assembly

import (
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// Kind classifies an Error.
type Kind int

// Kinds of errors.
const (
	// Misconfigured means that the options are invalid.
	Misconfigured = Kind(errkind.Usage)
	// Unreachable means that ZooKeeper does not answer.
	Unreachable = Kind(errkind.Unreachable)
	// Refused means that the id, address or log directory belongs to another broker or process,
	// that credentials are not accepted, or that a broker without a disk could erase other replicas.
	Refused = Kind(errkind.Refused)
)

// Error is an error of a known kind. Find it with errors.As.
type Error struct {
	Kind Kind
	Err  error
}

// Error returns the text of Err.
func (e *Error) Error() string { return e.Err.Error() }

// Unwrap returns Err.
func (e *Error) Unwrap() error { return e.Err }

// withKind makes err an Error if it has a kind.
func withKind(err error) error {
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		return &Error{Kind: Kind(e.Kind), Err: err}
	}
	return err
}
