package cmdutil

import (
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// duplicateWindow is how long further signals count as duplicates of the first. GNU timeout and task
// runners signal a process and then its group.
const duplicateWindow = 500 * time.Millisecond

// SignalRouter forwards signals to the channel last sent on Subscribers. Until there is one, it calls
// First for the first signal and More for later ones.
type SignalRouter struct {
	Subscribers chan chan<- os.Signal
	First       func(os.Signal)
	More        func()
	Now         func() time.Time
}

// RouterKey is the context key of the SignalRouter.
type RouterKey struct{}

// Run routes signals until the process ends.
func (d *SignalRouter) Run(signals <-chan os.Signal) {
	var subscriber chan<- os.Signal
	var first time.Time
	for {
		select {
		case subscriber = <-d.Subscribers:
		case s := <-signals:
			switch now := d.Now(); {
			case subscriber != nil:
				select {
				case subscriber <- s:
				default: // its buffer is full
				}
			case first.IsZero():
				first = now
				d.First(s)
			case now.Sub(first) >= duplicateWindow:
				d.More()
			}
		}
	}
}

// Serving annotates a command that runs until it receives a signal.
const Serving = "serving"

// CatchSIGPIPE keeps a server running when the reader of its output, such as journald, goes
// away. Go would exit on that write even if the parent ignored SIGPIPE. The signal is caught
// rather than ignored, so that child processes keep its default action.
func CatchSIGPIPE(cmd *cobra.Command) {
	if cmd.Annotations[Serving] != "" {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	}
}

// Interruption is the cause of a context that a signal canceled.
type Interruption struct{ os.Signal }

func (i Interruption) Error() string {
	switch i.Signal { // Go calls these two "interrupt" and "terminated"
	case os.Interrupt:
		return "interrupted by SIGINT"
	case syscall.SIGTERM:
		return "interrupted by SIGTERM"
	default:
		return "interrupted by a signal (" + i.String() + ")"
	}
}

// UnlessInterrupted returns err, or nil if a signal interrupted the start. Usage errors are kept.
func UnlessInterrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil && ExitCode(err) != 2 {
		return nil
	}
	return err
}
