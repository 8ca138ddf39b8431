package testenv

import (
	"os"
	"os/signal"
	"syscall"
)

// restoreSignalsForChildren lets children react to SIGHUP and SIGINT when the tests run under
// nohup or in a script's background. A child inherits that a signal is ignored, but not a handler.
func restoreSignalsForChildren() {
	for _, s := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
		if signal.Ignored(s) {
			signal.Notify(make(chan os.Signal, 1), s)
		}
	}
}
