package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/dialmode"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// Patience says how long a tool waits for a ZooKeeper that refuses the connection. The zero value
// fails at once.
type Patience struct {
	script       bool      // waits for zookeeper.connection.timeout.ms, or until the context ends
	untilTimeout bool      // waits until the context ends
	notes        io.Writer // gets a line when the wait begins; may be nil
}

// PatienceOf returns the patience of a command. A person at a terminal has probably mistyped the
// address, whereas a script may have started ZooKeeper only a moment ago.
func PatienceOf(cmd *cobra.Command) Patience {
	stderr := cmd.ErrOrStderr()
	return Patience{script: !OnTerminal(Unqueued(stderr)), untilTimeout: cmd.Flags().Changed("timeout"), notes: stderr}
}

// DialTool calls zkstore.Dial or zkstore.DialReader for a tool. Unless p waits until the timeout,
// the error is a dialmode.ErrNoServer if the tool has given up on addresses that had no listener.
func DialTool[S any](ctx context.Context, dial func(context.Context, zkstore.Options, func(zkpaths.Notice)) (S, error),
	opt zkstore.Options, p Patience, notify func(zkpaths.Notice)) (S, error) {
	if deadline, ok := ctx.Deadline(); ok && p.untilTimeout {
		opt.ConnectTimeout = time.Until(deadline) + time.Second
	}
	var absent atomic.Bool
	opt.Mode = dialmode.Mode{GiveUp: true, FailFast: !p.script && !p.untilTimeout, Waiting: func(cause error) {
		absent.Store(errors.Is(cause, dialmode.ErrNoServer))
		if p.notes != nil {
			report.PrintLine(p.notes, fmt.Sprintf("waiting for ZooKeeper at %s: %v", strings.Join(opt.Servers, ","), cause))
		}
	}}
	session, err := dial(ctx, opt, notify)
	switch {
	case err == nil, p.untilTimeout, errors.Is(err, zkstore.ErrRefused), errors.Is(err, zkstore.ErrNoChroot):
	case errors.Is(err, dialmode.ErrNoServer):
		err = fmt.Errorf("%w; check the address, or give --timeout to wait for ZooKeeper to start", err)
	case absent.Load():
		err = notStartedError{err}
	}
	return session, err
}

// notStartedError ends a wait for a ZooKeeper that was not running.
type notStartedError struct{ error }

func (e notStartedError) Unwrap() []error { return []error{e.error, dialmode.ErrNoServer} }
