package cli

import (
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"
)

// duplicateWindow is how long further signals count as duplicates of the first. GNU timeout and task
// runners signal a process and then its group.
const duplicateWindow = 500 * time.Millisecond

// signalRouter forwards signals to the channel last sent on subscribers. Until there is one, it calls
// first for the first signal and more for later ones.
type signalRouter struct {
	subscribers chan chan<- os.Signal
	first       func(os.Signal)
	more        func()
	now         func() time.Time
}

// routerKey is the context key of the signalRouter.
type routerKey struct{}

func (d *signalRouter) run(signals <-chan os.Signal) {
	var subscriber chan<- os.Signal
	var first time.Time
	for {
		select {
		case subscriber = <-d.subscribers:
		case s := <-signals:
			switch now := d.now(); {
			case subscriber != nil:
				select {
				case subscriber <- s:
				default: // its buffer is full
				}
			case first.IsZero():
				first = now
				d.first(s)
			case now.Sub(first) >= duplicateWindow:
				d.more()
			}
		}
	}
}

// serving annotates a command that runs until it receives a signal.
const serving = "serving"

// catchSIGPIPE keeps a server running when the reader of its output, such as journald, goes
// away. Go would exit on that write even if the parent ignored SIGPIPE. The signal is caught
// rather than ignored, so that child processes keep its default action.
func catchSIGPIPE(cmd *cobra.Command) {
	if cmd.Annotations[serving] != "" {
		signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	}
}
