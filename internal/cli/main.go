package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver/zkfiles"
)

// Main runs the command in os.Args and returns its exit code.
func Main() int {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	router := &signalRouter{subscribers: make(chan chan<- os.Signal), now: time.Now,
		first: func(s os.Signal) { cancel(interruption{s}) },
		more:  func() { os.Exit(130) }} // without cleanup
	go router.run(signals)
	err := run(context.WithValue(ctx, routerKey{}, router), os.Args[1:], os.Stdout)
	if err != nil && !errors.Is(err, errSilent) {
		fmt.Fprintln(os.Stderr, "zkcontroller:", errorText(err))
	}
	return exitCode(err)
}

// run executes one command line. exitCode maps its error to an exit code.
func run(ctx context.Context, args []string, stdout io.Writer) error {
	root := rootCommand()
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(os.Stderr)
	root.SetContext(ctx)
	started := false
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		started = true
		catchSIGPIPE(cmd)
		unsetDevAdmin(cmd)
		useDevCredentials(cmd)
	}
	cmd, err := root.ExecuteContextC(ctx)
	switch {
	case err == nil:
		return nil
	case !started: // cobra rejected the arguments before any command ran
		return explainUsage(cmd, args, err)
	case ctx.Err() != nil:
		if in, ok := errors.AsType[interruption](context.Cause(ctx)); ok {
			if errors.Is(err, in) {
				return withCode(130, err)
			}
			return withCode(130, fmt.Errorf("%s: %w", in.Error(), err))
		}
	}
	return err
}

// interruption is the cause of a context that a signal canceled.
type interruption struct{ os.Signal }

func (i interruption) Error() string { return "interrupted by " + i.String() }

// errSilent fails a command that has already printed the reason.
var errSilent = errors.New("already reported")

// codeError is an error with an exit code.
type codeError struct {
	code int
	err  error
}

func (e *codeError) Error() string { return e.err.Error() }
func (e *codeError) Unwrap() error { return e.err }

func withCode(code int, err error) error { return &codeError{code, err} }

func usageError(format string, args ...any) error { return withCode(2, fmt.Errorf(format, args...)) }
func refused(format string, args ...any) error    { return withCode(4, fmt.Errorf(format, args...)) }

// exitCode returns the exit code for err, as listed in the help.
func exitCode(err error) int {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*codeError](err); ok {
		return e.code
	}
	if e, ok := errors.AsType[*assembly.Error](err); ok {
		switch e.Kind {
		case assembly.Misconfigured:
			return 2
		case assembly.Unreachable:
			return 3
		case assembly.Refused:
			return 4
		}
	}
	var bad *config.ValueError
	var locked *zkfiles.LockedError
	var kraft *adminzk.KRaftError
	var network net.Error
	var answer kafka.ErrorCode
	switch {
	case errors.As(err, &bad):
		return 2
	case errors.Is(err, zkpaths.ErrControllerMoved), errors.Is(err, zkpaths.ErrFenceLost), errors.As(err, &locked), errors.As(err, &kraft):
		return 4
	case errors.As(err, &answer) && answer == kafka.NotController:
		return 4
	case errors.As(err, &answer) && answer == kafka.RequestTimedOut:
		return 3
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, zkpaths.ErrSessionExpired), errors.Is(err, zkpaths.ErrUnknownOutcome),
		errors.Is(err, kgo.ErrClientClosed), errors.As(err, &network) && !isLocalError(err), errors.Is(err, io.EOF), errors.Is(err, syscall.ECONNREFUSED):
		return 3
	}
	return 1
}

// isLocalError reports whether err concerns a local file or listening port. Such errors wrap a
// syscall.Errno, which also implements net.Error.
func isLocalError(err error) bool {
	if _, ok := errors.AsType[*fs.PathError](err); ok {
		return true
	}
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "listen"
}
