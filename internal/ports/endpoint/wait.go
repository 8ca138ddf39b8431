package endpoint

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Polling starts fast, since leaders are usually elected with the topic, and then backs off.
const (
	firstPoll = 10 * time.Millisecond
	lastPoll  = 250 * time.Millisecond
)

var requestTimedOut = events.RowError{Error: kafka.RequestTimedOut, Message: "the operation has started and is still in progress"}

// wait is one row of an answer that may have to wait for the loop's work.
type wait struct {
	ref     events.TopicRef
	row     *events.RowError
	pending bool
	done    func(events.TopicDescription) bool
}

// brokerAckTimeout limits how long a response waits for brokers to acknowledge a change.
const brokerAckTimeout = time.Second

// awaitBrokers waits until brokers know of a change. The client asks one of them next and would
// take stale metadata for an error.
func (e *Endpoint) awaitBrokers(ctx context.Context, deadline time.Time) {
	if e.awaitAcks == nil {
		return
	}
	if last := time.Now().Add(brokerAckTimeout); last.Before(deadline) {
		deadline = last
	}
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	e.awaitAcks(ctx)
}

// finish waits until pending rows are done and brokers know it. It sets REQUEST_TIMED_OUT at the
// deadline, or at once on every successful row if the request has no timeout
// (spec/admin-api.md §1).
func (e *Endpoint) finish(ctx context.Context, timeoutMillis int32, deadline time.Time, waits []wait) error {
	var open []wait
	good := false
	for _, w := range waits {
		good = good || w.row.Error == kafka.NoError
		if w.row.Error == kafka.NoError && (w.pending || timeoutMillis <= 0) {
			open = append(open, w)
		}
	}
	if timeoutMillis > 0 {
		var err error
		if open, err = e.poll(ctx, deadline, open); err != nil {
			return err
		}
	}
	for _, w := range open {
		*w.row = requestTimedOut
	}
	if good && timeoutMillis > 0 {
		e.awaitBrokers(ctx, deadline)
	}
	return nil
}

// poll returns the rows still pending at the deadline, or when this node stops being the controller.
func (e *Endpoint) poll(ctx context.Context, deadline time.Time, open []wait) ([]wait, error) {
	bounded, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	for pause := firstPoll; len(open) > 0; pause = min(2*pause, lastPoll) {
		if ctxtime.Sleep(bounded, pause) != nil {
			return open, ctx.Err()
		}
		refs := make([]events.TopicRef, len(open))
		for i, w := range open {
			refs[i] = w.ref
		}
		cluster, err := e.describe(bounded, refs)
		switch {
		case timedOut(ctx, err):
			return open, nil
		case err != nil:
			return nil, err
		case cluster.Controller != e.id || len(cluster.Topics) != len(open):
			return open, nil
		}
		var left []wait
		for i, w := range open {
			if !w.done(cluster.Topics[i]) {
				left = append(left, w)
			}
		}
		open = left
	}
	return nil, nil
}

// allHaveLeaders reports whether a topic has at least n partitions, each with a leader.
func allHaveLeaders(t events.TopicDescription, n int) bool {
	if t.Error != kafka.NoError || len(t.Partitions) < n {
		return false
	}
	for _, p := range t.Partitions {
		if p.Leader < 0 {
			return false
		}
	}
	return true
}
