package ctxtime

import (
	"context"
	"sync"
	"time"
)

// renewable is a context whose deadline Renew moves.
type renewable struct {
	context.Context // has the cause

	timeout time.Duration
	outer   *renewable // may be nil
	// A channel of its own makes derived contexts ask Err, so that they too end with DeadlineExceeded.
	done chan struct{}

	mu       sync.Mutex
	timer    *time.Timer
	deadline time.Time
	err      error
}

type renewableKey struct{}

// WithRenewableTimeout is like context.WithTimeoutCause, but Renew starts the timeout again. Deadline returns
// the one that holds at the moment.
func WithRenewableTimeout(parent context.Context, timeout time.Duration, cause error) (context.Context, context.CancelFunc) {
	inner, cancel := context.WithCancelCause(parent)
	r := &renewable{Context: inner, timeout: timeout, done: make(chan struct{}), deadline: time.Now().Add(timeout)}
	r.outer, _ = parent.Value(renewableKey{}).(*renewable)
	end := func(err, cause error) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.err == nil {
			r.err = err
			r.timer.Stop()
			cancel(cause)
			close(r.done)
		}
	}
	if cause == nil {
		cause = context.DeadlineExceeded
	}
	r.mu.Lock()
	r.timer = time.AfterFunc(timeout, func() { end(context.DeadlineExceeded, cause) })
	r.mu.Unlock()
	if err := parent.Err(); err != nil {
		end(err, nil)
	}
	stop := context.AfterFunc(parent, func() { end(parent.Err(), context.Cause(parent)) })
	return r, func() {
		stop()
		end(context.Canceled, nil)
	}
}

// Renew restarts every renewable timeout of ctx that has not run out. Call it when a part of the work is done
// for good, and never for a retry or a poll, which could then go on forever.
func Renew(ctx context.Context) {
	r, _ := ctx.Value(renewableKey{}).(*renewable)
	for ; r != nil; r = r.outer {
		r.mu.Lock()
		if r.timer.Stop() {
			r.deadline = time.Now().Add(r.timeout)
			r.timer.Reset(r.timeout)
		}
		r.mu.Unlock()
	}
}

func (r *renewable) Deadline() (time.Time, bool) {
	outer, limited := r.Context.Deadline()
	r.mu.Lock()
	defer r.mu.Unlock()
	if limited && outer.Before(r.deadline) {
		return outer, true
	}
	return r.deadline, true
}

func (r *renewable) Done() <-chan struct{} { return r.done }

func (r *renewable) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

func (r *renewable) Value(key any) any {
	if key == (renewableKey{}) {
		return r
	}
	return r.Context.Value(key)
}
