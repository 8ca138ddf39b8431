package cluster

import (
	"context"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A reset undoes nothing piece by piece. It ends all brokers and their controllers, rewinds ZooKeeper, and builds
// new brokers on the first ports. So whatever a broker has in memory is gone, and only the few things that the
// brokers of a process share must be cleared (forget).

// allTurns is the weight of Cluster.turns. A reset takes all of it, and other changes take 1.
const allTurns = math.MaxInt32

// BeginChange waits for a Reset that is under way, and makes the next one wait until end is called.
func (in Inside) BeginChange(ctx context.Context) (end func(), err error) {
	if !in.turns.TryAcquire(1) { // Acquire would fail with an ended ctx even if there is no reset
		if err := in.turns.Acquire(ctx, 1); err != nil {
			return nil, err
		}
	}
	return func() { in.turns.Release(1) }, nil
}

// Reset makes the cluster as it was at AllowReset, apart from epochs and ids, and waits until it is ready.
// Once it has begun it goes on even if ctx ends, since half a reset leaves no cluster.
func (in Inside) Reset(ctx context.Context) error {
	o := in.origin.Load()
	switch {
	case o == nil:
		return notNow("reset deletes all records and topics, so only a fixture has it; start the cluster with dev --fixture or zktest.Fixture, or use heal")
	case o.refusal != nil:
		return o.refusal
	}
	if err := in.turns.Acquire(ctx, allTurns); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() {
		defer in.turns.Release(allTurns)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resetTimeout)
		defer cancel()
		done <- in.reset(ctx, o)
	}()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// resetTimeout keeps a reset that is stuck from blocking all later calls.
const resetTimeout = time.Minute

func (c *Cluster) reset(ctx context.Context, o *origin) error {
	if err := c.refuseOtherProcesses(); err != nil {
		return err
	}
	c.brokers.o.notes.addUnnarrated(eventlog.Note{Time: time.Now(), Event: timeline.FaultEvent, Sentence: "the cluster is being reset"})
	if n := c.narrator.Load(); n != nil {
		n.mute()
		defer n.beginAnew() // as after a start, the timeline begins when the cluster is ready
	}
	release := c.holdClients()
	defer release()
	c.brokers.awaitDeaths(ctx)
	if err := c.replaceBrokers(ctx, o); err != nil {
		return err
	}
	return c.Ready(ctx)
}

// refuseOtherProcesses returns an error if a broker or a controller has joined, which would keep its state.
func (c *Cluster) refuseOtherProcesses() error {
	var names []string
	c.o.Server.Look(func(t *zkserver.Tree) { names, _, _ = t.GetChildren(superUser(), zkpaths.BrokerIDs) })
	for _, name := range names {
		id, ok := zkpaths.ParseBrokerID(name)
		if ok && c.brokers.withID(id) == nil && (Inside{c}).SessionOf(id) != 0 && id != c.o.ControllerID {
			return notNow("reset cannot clear broker %d, which runs in another process; stop it first", id)
		}
	}
	if c.controlledFromOutside() {
		return notNow("reset cannot clear the controller, which runs in another process; stop it first")
	}
	return nil
}

// replaceBrokers returns when the new brokers are starting. If they cannot be built, the cluster ends.
func (c *Cluster) replaceBrokers(ctx context.Context, o *origin) error {
	c.replacing <- struct{}{}
	defer func() { <-c.replacing }()
	select {
	case <-c.closing:
		return ErrStopping
	default:
	}
	c.o.Server.Resume()
	c.stopControllers(ctx)
	built := make(chan error, 1)
	c.brokers.successors.Store(new(func() error {
		err := c.rebuild(ctx, o)
		built <- err
		return err
	}))
	for _, cand := range c.handover.members() {
		cand.leave()
	}
	for _, e := range c.brokers.nodes() {
		e.dropConnections()
	}
	c.brokers.host.Stop()
	select {
	case err := <-built:
		return err
	case <-c.brokersDone:
		return c.ended()
	}
}

// stopControllers leaves the cluster without a controller until all of the next brokers have registered.
func (c *Cluster) stopControllers(ctx context.Context) {
	h := c.handover
	var halting sync.WaitGroup
	for _, cand := range h.members() {
		halting.Go(cand.halt)
	}
	halting.Wait()
	h.begun.Store(false)
	dismissed := make(chan struct{})
	h.reserve.submit(func(ctx context.Context) {
		h.dismissReserve(ctx)
		close(dismissed)
	})
	select {
	case <-dismissed:
	case <-ctx.Done():
	}
}

// rebuild runs between the end of the old brokers and the start of the new ones.
func (c *Cluster) rebuild(ctx context.Context, o *origin) error {
	b := c.brokers
	c.port.dropClients()
	ports := b.retire(o.brokers)
	defer func() {
		for _, held := range ports {
			releaseAll(held)
		}
	}()
	if err := o.rewind(c.o.Server); err != nil {
		return fmt.Errorf("reset ZooKeeper: %w", err)
	}
	if err := b.o.access.reload(ctx); err != nil {
		return fmt.Errorf("reset: %w", err)
	}
	c.forget()
	private.Open(&b.host.Private).Renew(slicesx.Map(o.brokers, func(p BrokerOptions) kafka.BrokerID { return p.Broker.ID }))
	var nodes []*brokerNode
	var candidates []*candidate
	for _, p := range o.brokers {
		p.held = ports[p.Broker.ID]
		delete(ports, p.Broker.ID)
		e, err := b.build(ctx, p)
		nodes = append(nodes, e)
		if err != nil {
			for _, e := range nodes {
				e.close()
			}
			return fmt.Errorf("reset broker %d: %w", p.Broker.ID, err)
		}
		e.candidate.observed, e.candidate.handover = c.handover.reserve.observed, c.handover
		candidates = append(candidates, e.candidate)
	}
	c.handover.brokers.Replace(candidates)
	c.handover.expectStarts()
	b.enrolled.Replace(nodes)
	b.attend(b.lifetime)
	return nil
}

// forget clears what outlasts the brokers, apart from ZooKeeper and the Narrator.
func (c *Cluster) forget() {
	o := c.brokers.o
	o.requestFaults.Reset()
	o.notes.ledger.Reset()
	o.notes.refusals.Reset()
	o.notes.rebalances.reset()
	o.notes.readers.Reset()
	if order := c.handover.isrOrder; order != nil {
		order.reset()
	}
}
