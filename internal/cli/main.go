package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/config"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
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
		fmt.Fprintln(os.Stderr, "zkcontroller:", report.ErrorText(err))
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

// codeError is an error whose exit code does not follow from its kind.
type codeError struct {
	code int
	err  error
}

func (e *codeError) Error() string { return e.err.Error() }
func (e *codeError) Unwrap() error { return e.err }

// withCode makes err end the program with this exit code.
func withCode(code int, err error) error { return &codeError{code, err} }

// usageError returns an error with exit code 2.
func usageError(format string, args ...any) error { return errkind.Usage.Errorf(format, args...) }

var exitCodes = map[errkind.Kind]int{errkind.Other: 1, errkind.Usage: 2, errkind.Unreachable: 3, errkind.Refused: 4, errkind.Partial: 5}

// exitCode returns the exit code for err, as listed in the help.
func exitCode(err error) int {
	if err == nil {
		return 0
	}
	if e, ok := errors.AsType[*codeError](err); ok {
		return e.code
	}
	return exitCodes[kindOf(err)]
}

// kindOf is like errkind.Of, and also knows the errors of servers and of the configuration.
func kindOf(err error) errkind.Kind {
	if e, ok := errors.AsType[*errkind.Error](err); ok {
		return e.Kind
	}
	if e, ok := errors.AsType[*assembly.Error](err); ok {
		switch e.Kind {
		case assembly.Misconfigured:
			return errkind.Usage
		case assembly.Unreachable:
			return errkind.Unreachable
		case assembly.Refused:
			return errkind.Refused
		}
	}
	switch {
	case errors.As(err, new(*config.ValueError)):
		return errkind.Usage
	case errors.As(err, new(*zkfiles.LockedError)):
		return errkind.Refused
	}
	return errkind.Of(err)
}
