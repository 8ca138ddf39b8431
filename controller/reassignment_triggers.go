package controller

import (
	"context"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// The ways into the phases of reassignment.go: a new move, an ISR that has grown, a broker that is back, and a failover.

// triggerMoves is Kafka's maybeTriggerPartitionReassignment. It takes moves through their phases, and returns the
// errors by partition. A fatal error is returned for every partition.
func (c *Controller) triggerMoves(ctx context.Context, moves []reassign.Move) map[kafka.TopicPartition]error {
	for _, m := range moves {
		c.explain.MoveTried(m.Partition.TopicPartition)
	}
	slices.SortStableFunc(moves, func(a, b reassign.Move) int { return a.Partition.Compare(b.Partition.TopicPartition) })
	failed := map[kafka.TopicPartition]error{}
	failAll := func(moves []reassign.Move, err error) {
		for _, m := range moves {
			failed[m.Partition.TopicPartition] = err
		}
	}
	for _, some := range moveBatches(&c.fast, moves) {
		refused, err := c.onPartitionReassignment(ctx, some)
		maps.Copy(failed, refused)
		if isFatal(err) {
			failAll(moves, err)
			break
		}
		if err != nil {
			failAll(some, err)
		}
	}
	return failed
}

// maybeEndMoves is Kafka's maybeCompleteReassignment. It runs phase B for the moves among ps whose target is in sync.
// The cached leadership must be current.
func (c *Controller) maybeEndMoves(ctx context.Context, ps []*statemachine.Partition) error {
	ready := slicesx.Filter(ps, func(p *statemachine.Partition) bool {
		if !c.state.Moving(p.TopicPartition) || !p.HasLeadership {
			return false
		}
		return c.mayEnd(p, p.Assignment, statemachine.ZKState{Leadership: p.Leadership})
	})
	return c.endMoves(ctx, ready)
}

// watchesStates reports whether leaders write ISRs themselves, so that moving partitions must be watched.
func (c *Controller) watchesStates() bool { return c.opts.Version.Less(kafka.V2_7IV2) }

// onReassignmentISRChange is Kafka's processPartitionReassignmentIsrChange. It handles changes of watched state znodes:
// those of moving partitions (before 2.7-IV2), whose phase B it runs if the target is in sync, and unreadable ones.
func (c *Controller) onReassignmentISRChange(ctx context.Context, batch []events.PartitionReassignmentISRChange) (Result, error) {
	tps := slicesx.Map(batch, func(e events.PartitionReassignmentISRChange) kafka.TopicPartition { return e.Partition })
	kafka.SortPartitions(tps)
	tps = slices.Compact(tps)
	var ps, repaired []*statemachine.Partition
	for _, tp := range tps {
		p := c.state.Partition(tp)
		switch {
		case p == nil:
		case c.damage.StateUnusable(tp):
			repaired = append(repaired, p)
		case c.state.Moving(tp):
			ps = append(ps, p)
		}
	}
	if err := c.repair.resumeStates(ctx, repaired); err != nil {
		return Result{}, err
	}
	for _, p := range repaired {
		if c.state.Moving(p.TopicPartition) {
			ps = append(ps, p)
		}
	}
	zk, err := c.readStates(ctx, ps, true)
	if err != nil {
		return Result{}, err
	}
	ready := slices.DeleteFunc(ps, func(p *statemachine.Partition) bool {
		return zk[p].Err != nil || !c.mayEnd(p, p.Assignment, zk[p])
	})
	if err := c.endMoves(ctx, ready); err != nil {
		return Result{}, err
	}
	switch {
	case len(ready) > 0:
		return done, nil
	case slices.ContainsFunc(tps, c.damage.StateUnusable):
		return stillUnusable, nil
	case len(ps) > 0:
		return nothingToDo("not all target replicas are in sync yet"), nil
	}
	return nothingToDo("the partition is not being reassigned"), nil
}

// endRecoveredMoves ends the moves that waited only for a broker's failed replicas, if those are healthy now. They
// may have joined the ISR already, and then no other event would end the moves.
func (c *Controller) endRecoveredMoves(ctx context.Context, id kafka.BrokerID, failedBefore []kafka.TopicPartition) error {
	var ps []*statemachine.Partition
	for _, tp := range failedBefore {
		if p := c.state.Partition(tp); p != nil && c.state.Moving(tp) && !c.state.ReplicaFailed(id, tp) && slices.Contains(p.ISR, id) {
			ps = append(ps, p)
		}
	}
	if len(ps) == 0 || c.rec.replaysRevision1() {
		return nil
	}
	if err := c.cacheStates(ctx, ps); err != nil {
		return err
	}
	return c.maybeEndMoves(ctx, ps)
}

// continueMovesTo continues the reassignments whose target includes one of the brokers.
func (c *Controller) continueMovesTo(ctx context.Context, ids []kafka.BrokerID) error {
	var tps []*statemachine.Partition
	for _, tp := range c.state.MovingPartitions() {
		p := c.state.Partition(tp)
		if p == nil {
			continue
		}
		awaited := c.guard.awaitedBy(p.Assignment)
		if slices.ContainsFunc(awaited, func(id kafka.BrokerID) bool { return slices.Contains(ids, id) }) {
			tps = append(tps, p)
		}
	}
	return c.continueMoves(ctx, tps)
}

// continueMoves continues stored moves.
func (c *Controller) continueMoves(ctx context.Context, ps []*statemachine.Partition) error {
	moves := slicesx.Map(ps, func(p *statemachine.Partition) reassign.Move { return reassign.Move{Partition: p, Want: p.Assignment} })
	return c.triggerStored(ctx, moves, "could not continue a reassignment; it waits for the next broker that starts, or controller")
}

// resumeReassignments is Kafka's initializePartitionReassignments. It continues reassignments at failover: first those
// in the admin znode, then the others in topic znodes (spec/controller.md §3.3 step 12).
func (c *Controller) resumeReassignments(ctx context.Context) error {
	started := map[kafka.TopicPartition]bool{}
	_, err := c.startZkReassignment(ctx, started)
	if err := c.retryIfDenied(events.ZkPartitionReassignment{}, err); err != nil {
		return err
	}
	var rest []reassign.Move
	for _, tp := range c.state.MovingPartitions() {
		p := c.state.Partition(tp)
		if p == nil || started[tp] || !p.Assignment.Reassigning() {
			continue
		}
		if decide.WhyNotResumable(p) != "" {
			c.repair.setMoveAside(p)
			continue
		}
		rest = append(rest, reassign.Move{Partition: p, Want: reassign.Resume(c.state, p)})
	}
	return c.triggerStored(ctx, rest, "could not continue a reassignment; it is set aside")
}

// triggerStored is triggerMoves for moves that nobody has just asked for. It reports each failure with a message.
func (c *Controller) triggerStored(ctx context.Context, moves []reassign.Move, message string) error {
	for tp, why := range c.triggerMoves(ctx, moves) {
		if isFatal(why) {
			return why
		}
		c.explain.StalledMove(tp, message, why)
	}
	return nil
}
