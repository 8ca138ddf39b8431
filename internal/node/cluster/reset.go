package cluster

import (
	"context"
	"math"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A reset undoes nothing piece by piece. It ends all brokers and their controllers, rewinds ZooKeeper, and builds
// new brokers on the first ports. So whatever a broker has in memory is gone, and only the few things that the
// brokers of a process share must be cleared (Brokers.Rebuild).

// allTurns is the weight of Cluster.turns. A reset takes all of it, and other changes take 1.
const allTurns = math.MaxInt32

// BeginChange waits for a Reset that is under way, and makes the next one wait until end is called.
func (c *Cluster) BeginChange(ctx context.Context) (end func(), err error) {
	if !c.turns.TryAcquire(1) { // Acquire would fail with an ended ctx even if there is no reset
		if err := c.turns.Acquire(ctx, 1); err != nil {
			return nil, err
		}
	}
	return func() { c.turns.Release(1) }, nil
}

// Reset makes the cluster as it was at AllowReset, apart from epochs and ids, and waits until it is ready.
// Once it has begun it goes on even if ctx ends, since half a reset leaves no cluster.
func (c *Cluster) Reset(ctx context.Context) error {
	o := c.origin.Load()
	switch {
	case o == nil:
		return errkind.NotNow("reset deletes all records and topics, so only a fixture has it; start the cluster with dev --fixture or zktest.Fixture, or use heal")
	case o.refusal != nil:
		return o.refusal
	}
	if err := c.turns.Acquire(ctx, allTurns); err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() {
		defer c.turns.Release(allTurns)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), resetTimeout)
		defer cancel()
		done <- c.reset(ctx, o)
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
	defer c.Notes.BeginReset()() // as after a start, the timeline begins when the cluster is ready
	release := c.holdClients()
	defer release()
	c.Brokers.AwaitDeaths(ctx)
	c.endAllHolds()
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
		if ok && c.Brokers.WithID(id) == nil && c.SessionOf(id) != 0 && id != c.o.ControllerID {
			return errkind.NotNow("reset cannot clear broker %d, which runs in another process; stop it first", id)
		}
	}
	if c.controlledFromOutside() {
		return errkind.NotNow("reset cannot clear the controller, which runs in another process; stop it first")
	}
	return nil
}

// replaceBrokers returns when the new brokers are starting. If they cannot be built, the cluster ends.
func (c *Cluster) replaceBrokers(ctx context.Context, o *origin) error {
	c.replacing <- struct{}{}
	defer func() { <-c.replacing }()
	select {
	case <-c.closing:
		return errkind.ErrStopping
	default:
	}
	c.o.Server.Resume()
	c.handover.Suspend(ctx)
	built := make(chan error, 1)
	c.Brokers.StopFor(func() error {
		c.port.dropClients()
		err := c.Brokers.Rebuild(ctx, o.brokers, func() error { return o.rewind(c.o.Server) })
		built <- err
		return err
	})
	select {
	case err := <-built:
		return err
	case <-c.brokersDone:
		return c.Ended()
	}
}
