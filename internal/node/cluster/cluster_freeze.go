package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Frozen is a controller whose event loop stands still, as in a long pause of a garbage
// collector. Its session and its broker go on.
type Frozen struct {
	ID kafka.BrokerID

	candidate *candidate
	thawed    chan struct{}
	once      sync.Once
}

// Freeze stops the event loop of the active controller until Thaw, or until the cluster is closed.
func (in Inside) Freeze(ctx context.Context) (*Frozen, error) {
	c := in.handover.inCharge()
	if c == nil {
		return nil, errors.New("no controller is in charge")
	}
	// A broker that has just started joins the election only while /controller exists.
	standsBy := func(other *candidate) bool { return other != c && other.entered.Load() }
	if err := in.poll(ctx, func() (bool, error) { return slices.ContainsFunc(in.handover.members(), standsBy), nil }); err != nil {
		return nil, fmt.Errorf("no other broker stands by: %w", err)
	}
	f := &Frozen{ID: c.o.Rules.ID, candidate: c, thawed: make(chan struct{})}
	stands := make(chan struct{})
	c.queue.Put(events.Inspect{Look: func() {
		// The controller port and the metrics must turn to a successor, not wait here.
		// The mark returns after this event.
		c.inCharge.Store(false)
		close(stands)
		select {
		case <-f.thawed:
		case <-in.closing:
		}
	}})
	select {
	case <-stands:
		return f, nil
	case <-ctx.Done():
		f.Thaw()
		return nil, context.Cause(ctx)
	}
}

// Put queues work that the controller will do after Thaw, before it learns of anything later.
func (f *Frozen) Put(ev events.Event) { f.candidate.queue.Put(ev) }

// Thaw lets the event loop go on. It may be called more than once.
func (f *Frozen) Thaw() { f.once.Do(func() { close(f.thawed) }) }

// Resigned waits until the thawed controller has worked off its queue, and reports whether it
// has given up the role.
func (f *Frozen) Resigned(ctx context.Context) bool {
	return f.candidate.onLoop(ctx, func() {}) && !f.candidate.inCharge.Load()
}
