package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/cli/servecmd"
)

// Main runs the command in os.Args and returns its exit code.
func Main() int {
	ctx, cancel := context.WithCancelCause(context.Background())
	signals := make(chan os.Signal, 16)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	router := &cmdutil.SignalRouter{Subscribers: make(chan chan<- os.Signal), Now: time.Now,
		First: func(s os.Signal) { cancel(cmdutil.Interruption{Signal: s}) },
		More:  func() { os.Exit(130) }} // without cleanup
	go router.Run(signals)
	streams := &cmdutil.Streams{Out: os.Stdout, Err: os.Stderr}
	defer streams.Flush()
	err := execute(context.WithValue(ctx, cmdutil.RouterKey{}, router), os.Args[1:], streams)
	return cmdutil.ExitCode(err)
}

// execute runs one command line, and prints its error. cmdutil.ExitCode maps that to an exit code.
func execute(ctx context.Context, args []string, streams *cmdutil.Streams) (err error) {
	root := rootCommand()
	root.SetArgs(args)
	root.SetOut(streams.Out)
	root.SetErr(streams.Err)
	root.SetContext(ctx)
	started := false
	root.PersistentPreRun = func(cmd *cobra.Command, _ []string) {
		started = true
		cmdutil.CatchSIGPIPE(cmd)
		streams.Unblock(cmd)
		servecmd.UnsetDevAdmin(cmd)
		servecmd.UseDevCredentials(cmd)
	}
	cmd, err := root.ExecuteContextC(ctx)
	defer func() { cmdutil.PrintLastError(streams.Err, cmd, err) }()
	switch {
	case err == nil:
		return nil
	case !started: // cobra rejected the arguments before any command ran
		return cmdutil.ExplainUsage(cmd, args, err)
	case ctx.Err() != nil:
		if in, ok := errors.AsType[cmdutil.Interruption](context.Cause(ctx)); ok {
			if errors.Is(err, in) {
				return cmdutil.WithCode(130, err)
			}
			return cmdutil.WithCode(130, fmt.Errorf("%s: %w", in.Error(), err))
		}
	}
	return err
}
