package dispatch

import (
	"sync/atomic"
	"testing"
	"time"
)

// gaveUp is set once a wait has failed. The run has failed by then, so later waits are short:
// otherwise a regression would run into the timeout of go test, which hides the messages.
var gaveUp atomic.Bool

// patience returns the bound of one wait.
func patience() time.Duration {
	if gaveUp.Load() {
		return time.Second
	}
	return time.Minute
}

func giveUp(t testing.TB, what string) {
	t.Helper()
	gaveUp.Store(true)
	t.Fatalf("gave up waiting for %s", what)
}

// receive returns the next value of c, or fails the test.
func receive[T any](t testing.TB, what string, c <-chan T) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience()):
		giveUp(t, what)
	}
	return v
}

// await polls ok until it is true, or fails the test.
func await(t testing.TB, what string, ok func() bool) {
	t.Helper()
	for end := time.Now().Add(patience()); !ok(); time.Sleep(time.Millisecond) {
		if time.Now().After(end) {
			giveUp(t, what)
		}
	}
}

// mustClose fails the test if Close does not return.
func mustClose(t testing.TB, d *Dispatcher) {
	t.Helper()
	closed := make(chan struct{})
	go func() { d.Close(); close(closed) }()
	receive(t, "Close to return", closed)
}
