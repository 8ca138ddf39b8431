package controller

import (
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// The checks and steps that keep a reassignment from losing records where Kafka's controller can lose them
// (reference/differences.md).

// unlessUnguarded passes on a decision about a move. With privateOptions.Unguarded, it drops a refusal that Kafka does
// not make.
func (c *Controller) unlessUnguarded(m reassign.Move, refusal *reassign.Refusal) (reassign.Move, *reassign.Refusal) {
	if c.unguarded && m.Partition != nil {
		return m, nil
	}
	return m, refusal
}

// mayEnd is Kafka's isReassignmentComplete with our further conditions. It reports whether a partition's move to an
// assignment can begin phase B, given its state.
func (c *Controller) mayEnd(p *statemachine.Partition, a kafka.ReplicaAssignment, zk statemachine.ZKState) bool {
	if a.Reassigning() && c.outage.Lasts() {
		return false // the first broker to return may be one that the move removes
	}
	if !c.guard.allowsEnd(p, a) {
		return false
	}
	if c.unguarded {
		return reassign.Complete(a, zk.ISR)
	}
	return reassign.Ready(c.state, p, a, zk)
}

// makeSafe precedes U1. It returns the moves that may be stored, and puts the others into refused.
func (c *Controller) makeSafe(ctx context.Context, moves []reassign.Move, refused map[kafka.TopicPartition]error) ([]reassign.Move, error) {
	if c.unguarded {
		return moves, nil
	}
	if err := c.dropStaleMembers(ctx, moves, refused); err != nil {
		return nil, err
	}
	return c.handOver(ctx, moves, refused)
}

// dropStaleMembers takes brokers out of ISRs that they are in without a replica, before
// a move to them is stored. From then on a new controller would take them for caught up.
// Moves for which that fails are put into refused.
func (c *Controller) dropStaleMembers(ctx context.Context, moves []reassign.Move, refused map[kafka.TopicPartition]error) error {
	var ps []*statemachine.Partition
	for _, m := range moves {
		if slices.ContainsFunc(m.Want.Adding, func(id kafka.BrokerID) bool { return slices.Contains(m.Partition.ISR, id) && m.Partition.Stale(id) }) {
			ps = append(ps, m.Partition)
			refused[m.Partition.TopicPartition] = errStaleMember
		}
	}
	if len(ps) == 0 {
		return nil
	}
	bumped, err := c.bumpAndTellBrokers(ctx, ps)
	if err != nil {
		return err
	}
	for _, p := range bumped {
		delete(refused, p.TopicPartition)
	}
	c.outbox.SendUnlessMerging()
	return nil
}

var errStaleMember = errors.New("a broker of the target is in the ISR without a replica, and the state znode cannot be corrected; see the controller's log")

// handOver prepares moves that give up replicas of an earlier move at once: none of
// those may lead, or be the last in sync. It decides by the state znodes, since
// leaders announce their ISR changes seconds later. It returns the moves that may
// continue, and puts the refusals of the others into refused.
func (c *Controller) handOver(ctx context.Context, moves []reassign.Move, refused map[kafka.TopicPartition]error) ([]reassign.Move, error) {
	var ps []*statemachine.Partition
	kept := map[*statemachine.Partition][]kafka.BrokerID{}
	for _, m := range moves {
		if len(m.Unneeded()) > 0 {
			ps, kept[m.Partition] = append(ps, m.Partition), m.Want.Replicas
		}
	}
	for round := 0; len(ps) > 0 && round < maxRetries; round++ {
		zk, err := c.readStates(ctx, ps, false)
		if err != nil {
			return nil, err
		}
		plan := c.state.PlanHandOvers(ps, zk, kept)
		out, err := c.write(ctx, plan.Writes)
		if err != nil {
			c.leaderLog.unconfirmed(plan, handOver, zk)
			return nil, err
		}
		res := plan.Settle(out)
		c.demotions.ExpectOldLeaders(res.Done)
		c.state.CommitPartitions(res.Done)
		c.tellBrokers(res.Done)
		c.outbox.SendUnlessMerging()
		c.stateLog.partitions(statemachine.OnlinePartition, handOver, zk, statemachine.PartitionResult{Done: res.Done})
		for _, f := range res.Failures {
			refused[f.Partition] = &reassign.Refusal{Code: kafka.InvalidReplicaAssignment, Reason: f.Err.Error()}
		}
		ps = res.Retry
	}
	for _, p := range ps {
		refused[p.TopicPartition] = errTooManyConflicts
	}
	return slices.DeleteFunc(slices.Clone(moves), func(m reassign.Move) bool { return refused[m.Partition.TopicPartition] != nil }), nil
}

// fenceLeaders keeps leaders that write their own ISRs from adding replicas that are
// about to be deleted: it changes the state's version, and leaders learn the new one
// together with the new assignment. Correcting the ISR afterwards is not enough, since
// this controller may die first. It returns the replicas that may be deleted.
func (c *Controller) fenceLeaders(ctx context.Context, rs []statemachine.Replica) ([]statemachine.Replica, error) {
	if !c.watchesStates() {
		return rs, nil
	}
	bumped, err := c.bumpEpochs(ctx, partitionsOf(rs), nil)
	fenced := setOf(bumped)
	return slices.DeleteFunc(rs, func(r statemachine.Replica) bool { return !fenced[r.Partition] }), err
}

// demote makes followers of the leaders that B3 has replaced. Kafka sends them no LeaderAndIsr. The request has the
// assignment from before B2, because a broker refuses one that does not list it.
func (c *Controller) demote(elected []statemachine.PartitionChange, before map[*statemachine.Partition]kafka.ReplicaAssignment, leaders map[*statemachine.Partition]kafka.BrokerID) {
	if c.rec.replaysRevision1() {
		return
	}
	for _, ch := range elected {
		p, old := ch.Partition, leaders[ch.Partition]
		if ch.Leadership == nil || !slices.Contains(before[p].Removing, old) || !c.state.OnlineOrShutting(p, old) {
			continue
		}
		entry := c.state.LeaderAndISREntry(p, *ch.Leadership, false)
		entry.ReplicaAssignment = before[p]
		c.outbox.LeaderAndISR(p, []kafka.BrokerID{old}, entry)
		c.demotions.Expect(old)
	}
	c.outbox.SendUnlessMerging()
}

// revertFailedElections restores the assignments of moves whose election in B3 failed because the target has left
// the ISR again. Only the old replicas have complete logs then, so the move keeps waiting.
func (c *Controller) revertFailedElections(ctx context.Context, failures []statemachine.Failure, before map[*statemachine.Partition]kafka.ReplicaAssignment) error {
	ps := slicesx.Map(failures, func(f statemachine.Failure) *statemachine.Partition { return c.state.Partition(f.Partition) })
	zk, err := c.readStates(ctx, ps, c.watchesStates())
	for _, p := range ps {
		if err != nil || c.state.Online(p, zk[p].Leader) || !c.mayEnd(p, before[p], zk[p]) {
			p.Assignment = before[p]
		}
	}
	return err
}
