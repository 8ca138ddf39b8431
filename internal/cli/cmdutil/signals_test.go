package cmdutil

import (
	"os"
	"syscall"
	"testing"
	"time"
)

// Who takes the signals has them all; before that the first and the others
// differ, but for those that come with the first.
func TestSignalDesk(t *testing.T) {
	told := make(chan string, 10)
	at := make(chan time.Time, 1)
	d := &SignalRouter{Subscribers: make(chan chan<- os.Signal), Now: func() time.Time { return <-at },
		First: func(s os.Signal) { told <- "first " + s.String() }, More: func() { told <- "more" }}
	signals := make(chan os.Signal)
	go d.Run(signals)
	send := func(after time.Duration, s os.Signal) {
		at <- time.Unix(1, 0).Add(after)
		signals <- s
	}
	send(0, syscall.SIGTERM)
	send(20*time.Microsecond, syscall.SIGTERM) // to the group, after the process
	send(duplicateWindow, syscall.SIGINT)
	if a, b := <-told, <-told; a != "first terminated" || b != "more" {
		t.Errorf("%s, %s", a, b)
	}
	subscriber := make(chan os.Signal, 1)
	d.Subscribers <- subscriber
	send(duplicateWindow, syscall.SIGINT)
	if s := <-subscriber; s != syscall.SIGINT {
		t.Errorf("got %v", s)
	}
	for range 5 { // a subscriber that does not read must not block the router
		send(duplicateWindow, syscall.SIGTERM)
	}
	if len(told) != 0 {
		t.Errorf("told %s", <-told)
	}
}

func TestInterruptionNamesItsSignal(t *testing.T) {
	for signal, want := range map[os.Signal]string{
		os.Interrupt:    "interrupted by SIGINT",
		syscall.SIGTERM: "interrupted by SIGTERM",
		syscall.SIGHUP:  "interrupted by a signal (hangup)",
	} {
		if got := (Interruption{Signal: signal}).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
