package clusteradmin

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

func TestTimeoutLimitsEachBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cause := errors.New("too slow")
		step, cancel := ctxtime.WithRenewableTimeout(t.Context(), 5*time.Second, cause)
		defer cancel()
		part, cancel := ctxtime.WithRenewableTimeout(step, 4*time.Second, nil)
		defer cancel()
		for batch := range Batches(part, []int{1, 2, 3, 4, 5}, 2) {
			if err := ctxtime.Sleep(part, 3*time.Second); err != nil {
				t.Fatalf("batch %v: %v", batch, err)
			}
		}
		// A loop that polls with a single batch must still run out of time.
		derived, cancel := context.WithCancel(step)
		defer cancel()
		began := time.Now()
		for derived.Err() == nil && time.Since(began) < time.Minute {
			for range Batches(derived, []int{1}, 2) {
				_ = ctxtime.Sleep(derived, 2*time.Second)
			}
		}
		if time.Since(began) != 5*time.Second || derived.Err() != context.DeadlineExceeded || context.Cause(derived) != cause {
			t.Errorf("after %v: %v, because %v", time.Since(began), derived.Err(), context.Cause(derived))
		}
	})
}
