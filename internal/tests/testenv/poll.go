package testenv

import (
	"errors"
	"testing"
	"time"
)

// Patience is how long anything may take on a busy machine. It only ends tests that have failed.
const Patience = 3 * time.Minute

// Poll calls try until it succeeds or the limit has passed, and returns its last error. It asks
// less often the longer it takes.
func Poll(limit time.Duration, try func() error) error {
	for began := time.Now(); ; time.Sleep(min(5*time.Millisecond+time.Since(began)/10, 100*time.Millisecond)) {
		if err := try(); err == nil || time.Since(began) > limit {
			return err
		}
	}
}

// Eventually waits until ok returns true, and fails the test if that takes longer than Patience.
func Eventually(t testing.TB, what string, ok func() bool) {
	t.Helper()
	late := errors.New("not within " + Patience.String())
	err := Poll(Patience, func() error {
		if ok() {
			return nil
		}
		return late
	})
	if err != nil {
		t.Fatalf("%s: %v", what, err)
	}
}
