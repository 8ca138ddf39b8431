package ctxtime

import (
	"context"
	"time"
)

// Bounds of the polling backoff.
const (
	minPollInterval = 200 * time.Microsecond
	MaxPollInterval = 20 * time.Millisecond
)

// Poll calls done until it returns true or an error, or ctx ends.
// Closing wake, which may be nil, cuts one pause short.
func Poll(ctx context.Context, wake <-chan struct{}, done func() (bool, error)) error {
	pause := minPollInterval
	for ctx.Err() == nil {
		if ok, err := done(); ok || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
		case <-wake:
			wake = nil
		case <-time.After(pause):
			pause = min(pause*5/4, MaxPollInterval)
		}
	}
	return context.Cause(ctx)
}
