package dispatch

import (
	"context"
	"slices"
	"time"
)

// overdue is how long a request may be in flight before Told ignores its broker.
const overdue = time.Second

// Told waits until each broker has answered all requests queued so far or is removed, or
// ctx ends. It skips brokers whose current request has been in flight for over a second.
func (d *Dispatcher) Told(ctx context.Context) {
	d.await(ctx, func(*channel) bool { return true })
}

// Deleted is like Told, but waits only for the brokers that have yet to delete a replica that a reassignment
// has removed.
func (d *Dispatcher) Deleted(ctx context.Context) {
	d.await(ctx, func(c *channel) bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.mayOweDeletions()
	})
}

func (d *Dispatcher) await(ctx context.Context, chosen func(*channel) bool) {
	d.mu.Lock()
	var all []<-chan struct{}
	for _, c := range d.channels {
		if !chosen(c) {
			continue
		}
		if done := c.whenAnswered(); done != nil {
			all = append(all, done)
		}
	}
	d.mu.Unlock()
	for _, done := range all {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}

// waiter waits for the response to the request with the given number.
type waiter struct {
	number uint64
	done   chan struct{}
}

// whenAnswered returns a channel that is closed once all requests queued so far are
// answered, or nil if there is nothing to wait for.
func (c *channel) whenAnswered() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	idle := len(c.queue)+c.coalescing == 0 && !c.inFlight
	if c.stopped || idle || c.inFlight && time.Since(c.since) > overdue {
		return nil
	}
	done := make(chan struct{})
	c.waiters = append(c.waiters, waiter{c.last, done})
	return done
}

// releaseWaiters wakes the waiters whose requests were answered; c.mu must be held. A
// merged request loses its number, so an empty queue releases all of them.
func (c *channel) releaseWaiters() {
	c.waiters = slices.DeleteFunc(c.waiters, func(w waiter) bool {
		over := c.stopped || w.number <= c.answeredTo || len(c.queue)+c.coalescing == 0
		if over {
			close(w.done)
		}
		return over
	})
}
