// Package errkind classifies the errors of the tools, controllers, brokers and clusters. Callers use
// the kind to decide whether to try again, and to choose an exit code or an HTTP status.
package errkind

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Kind says what sort of failure an error is.
type Kind int

// The kinds of errors.
const (
	Other       Kind = iota
	Usage            // an option, flag, key or file is wrong
	Unreachable      // no answer came, so a change may or may not have been made
	Refused          // the cluster, or a check that protects it, said no
	Partial          // some of the work was done
)

// Error is an error that was given a kind. Its text is that of Err.
type Error struct {
	Kind Kind
	Err  error
}

func (e *Error) Error() string { return e.Err.Error() }
func (e *Error) Unwrap() error { return e.Err }

// Wrap gives err this kind, whatever it had before.
func (k Kind) Wrap(err error) error { return &Error{k, err} }

// Errorf is like fmt.Errorf for an error of this kind.
func (k Kind) Errorf(format string, args ...any) error { return k.Wrap(fmt.Errorf(format, args...)) }

// WrapDial gives an error of zkstore.Dial its kind.
func WrapDial(servers string, err error) error {
	if errors.Is(err, zkstore.ErrRefused) {
		return Refused.Wrap(err)
	}
	return Unreachable.Errorf("reach ZooKeeper %s: %w", servers, err)
}

// Of returns the kind that err was given, or else the one that follows from an answer of
// ZooKeeper or Kafka or from a network failure. Of(nil) is Other.
func Of(err error) Kind {
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Kind
	}
	answer, _ := errors.AsType[kafka.ErrorCode](err)
	switch {
	case errors.Is(err, zkpaths.ErrControllerMoved), errors.Is(err, zkpaths.ErrFenceLost), errors.Is(err, platform.ErrWindows),
		errors.As(err, new(*adminzk.KRaftError)), answer == kafka.NotController:
		return Refused
	case errors.Is(err, context.DeadlineExceeded), answer == kafka.RequestTimedOut,
		errors.Is(err, zkpaths.ErrSessionExpired), errors.Is(err, zkpaths.ErrUnknownOutcome),
		errors.Is(err, kgo.ErrClientClosed), errors.Is(err, io.EOF), neterr.Refused(err),
		errors.As(err, new(net.Error)) && !isLocal(err):
		return Unreachable
	}
	return Other
}

// isLocal reports whether err concerns a local file or listening port. Such errors wrap a
// syscall.Errno, which also implements net.Error.
func isLocal(err error) bool {
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return true
	}
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "listen"
}
