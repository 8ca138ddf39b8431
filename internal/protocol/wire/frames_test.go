package wire

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLargeControlRequestsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Shared
		borrow := func(size int64, wait time.Duration) controlFrame {
			t.Helper()
			began := time.Now()
			f := s.borrow(t.Context(), size)
			if waited := time.Since(began); waited != wait {
				t.Fatalf("a request of %d bytes waited %v, want %v", size, waited, wait)
			}
			return f
		}
		var f controlFrame
		for range turns {
			f = borrow(small+1, 0)
		}
		borrow(small, 0)
		f.giveBack()
		f = borrow(small+1, 0)
		borrow(small+1, turnLength) // the others have stalled
		synctest.Wait()
		f.giveBack()
		if n := len(s.reading); n != 1 {
			t.Errorf("%d turns are taken, want 1", n)
		}
	})
}
