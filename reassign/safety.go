package reassign

import (
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The checks and steps that keep a reassignment from losing records where Kafka's controller can lose them
// (docs/differences.md).

// unlessWaived passes on a decision about a move. With UnsafeReassignments, it drops a refusal that Kafka does
// not make.
func (rm *Manager) unlessWaived(m Move, refusal error) (Move, error) {
	if rm.Settings.UnsafeReassignments && m.Partition != nil {
		return m, nil
	}
	return m, refusal
}

// isReassignmentComplete is Kafka's method of that name with our further conditions. It reports whether a partition's
// move to an assignment can begin phase B, given its state.
func (rm *Manager) isReassignmentComplete(p *statemachine.Partition, a kafka.ReplicaAssignment, zk statemachine.ZKState) bool {
	if a.Reassigning() && rm.Outage.Lasts() {
		return false // the first broker to return may be one that the move removes
	}
	if !rm.allowsEnd(p, a) {
		return false
	}
	if rm.Settings.UnsafeReassignments {
		return reassignment.Complete(a, zk.ISR)
	}
	return Ready(rm.State, p, a, zk)
}

// makeSafe precedes U1. It returns the moves that may be stored, and puts the others into refused.
func (rm *Manager) makeSafe(ctx context.Context, moves []Move, refused map[kafka.TopicPartition]error) ([]Move, error) {
	if rm.Settings.UnsafeReassignments {
		return moves, nil
	}
	if err := rm.dropStaleMembers(ctx, moves, refused); err != nil {
		return nil, err
	}
	return rm.handOver(ctx, moves, refused)
}

// dropStaleMembers takes brokers out of ISRs that they are in without a replica, before
// a move to them is stored. From then on a new controller would take them for caught up.
// Moves for which that fails are put into refused.
func (rm *Manager) dropStaleMembers(ctx context.Context, moves []Move, refused map[kafka.TopicPartition]error) error {
	var ps []*statemachine.Partition
	for _, m := range moves {
		stale := func(id kafka.BrokerID) bool { return slices.Contains(m.Partition.ISR, id) && m.Partition.Stale(id) }
		if slices.ContainsFunc(m.Want.Adding, stale) {
			ps = append(ps, m.Partition)
			refused[m.Partition.TopicPartition] = errStaleMember
		}
	}
	if len(ps) == 0 {
		return nil
	}
	bumped, err := rm.PartitionStateMachine.UpdateLeaderEpochsAndAddRequests(ctx, ps)
	if err != nil {
		return err
	}
	for _, p := range bumped {
		delete(refused, p.TopicPartition)
	}
	rm.Outbox.SendUnlessMerging()
	return nil
}

var errStaleMember = errors.New("a broker of the target is in the ISR without a replica, and the state znode cannot be corrected; see the controller's log")

// handOver prepares moves that give up replicas of an earlier move at once: none of
// those may lead, or be the last in sync. It decides by the state znodes, since
// leaders announce their ISR changes seconds later. It returns the moves that may
// continue, and puts the refusals of the others into refused.
func (rm *Manager) handOver(ctx context.Context, moves []Move, refused map[kafka.TopicPartition]error) ([]Move, error) {
	var ps []*statemachine.Partition
	kept := map[*statemachine.Partition][]kafka.BrokerID{}
	for _, m := range moves {
		if len(m.Unneeded()) > 0 {
			ps = append(ps, m.Partition)
			kept[m.Partition] = m.Want.Replicas
		}
	}
	for round := 0; len(ps) > 0 && round < statemachine.MaxRetries; round++ {
		zk, err := rm.ZKClient.ReadStates(ctx, ps, false)
		if err != nil {
			return nil, err
		}
		plan := rm.State.PlanHandOvers(ps, zk, kept)
		out, err := rm.ZKClient.Write(ctx, plan.Writes)
		if err != nil {
			rm.LeaderLog.Unconfirmed(plan, record.HandOver, zk)
			return nil, err
		}
		res := plan.Settle(out)
		rm.Demotions.ExpectOldLeaders(res.Done)
		rm.State.CommitPartitions(res.Done)
		rm.Outbox.AddChanges(res.Done)
		rm.Outbox.SendUnlessMerging()
		rm.StateLog.Partitions(statemachine.OnlinePartition, record.HandOver, zk, statemachine.PartitionResult{Done: res.Done})
		for _, f := range res.Failures {
			refused[f.Partition] = &reassignment.Refusal{Code: kafka.InvalidReplicaAssignment, Reason: f.Err.Error()}
		}
		ps = res.Retry
	}
	for _, p := range ps {
		refused[p.TopicPartition] = statemachine.ErrTooManyConflicts
	}
	return slices.DeleteFunc(slices.Clone(moves), func(m Move) bool { return refused[m.Partition.TopicPartition] != nil }), nil
}

// fenceLeaders keeps leaders that write their own ISRs from adding replicas that are
// about to be deleted: it changes the state's version, and leaders learn the new one
// together with the new assignment. Correcting the ISR afterwards is not enough, since
// this controller may die first. It returns the replicas that may be deleted.
func (rm *Manager) fenceLeaders(ctx context.Context, rs []statemachine.Replica) ([]statemachine.Replica, error) {
	if !rm.Settings.LeadersWriteISRs() {
		return rs, nil
	}
	bumped, err := rm.PartitionStateMachine.UpdateLeaderEpochs(ctx, statemachine.PartitionsOf(rs), nil)
	fenced := slicesx.Set(bumped)
	return slices.DeleteFunc(rs, func(r statemachine.Replica) bool { return !fenced[r.Partition] }), err
}

// demote makes followers of the leaders that B3 has replaced. Kafka sends them no LeaderAndIsr. The request has the
// assignment from before B2, because a broker refuses one that does not list it.
func (rm *Manager) demote(elected []statemachine.PartitionChange, before map[*statemachine.Partition]kafka.ReplicaAssignment,
	leaders map[*statemachine.Partition]kafka.BrokerID) {
	for _, ch := range elected {
		p, old := ch.Partition, leaders[ch.Partition]
		if ch.Leadership == nil || !slices.Contains(before[p].Removing, old) || !rm.State.OnlineOrShutting(p, old) {
			continue
		}
		entry := rm.State.LeaderAndISREntry(p, *ch.Leadership, false)
		entry.ReplicaAssignment = before[p]
		rm.Outbox.AddLeaderAndISROnly(p, []kafka.BrokerID{old}, entry)
		rm.Demotions.Expect(old)
	}
	rm.Outbox.SendUnlessMerging()
}

// outdateDemotions follows B4. An old leader knows the leader epoch of B3 from its demotion, and Kafka 2.6.0 to 3.4.0 deletes
// a replica only for a higher one. B4 usually raises the epoch, but it writes nothing if the new leader has already taken
// the old replicas out of the ISR. elected has the states that B3 wrote.
func (rm *Manager) outdateDemotions(ctx context.Context, leaving []statemachine.Replica, elected []statemachine.PartitionChange) error {
	if !rm.Settings.StopNeedsHigherEpoch() {
		return nil
	}
	isLeaving := slicesx.Set(leaving)
	var ps []*statemachine.Partition
	for _, ch := range elected {
		p := ch.Partition
		if ch.Leadership == nil || p.LeaderEpoch > ch.Leadership.LeaderEpoch {
			continue
		}
		leaves := func(id kafka.BrokerID) bool { return isLeaving[statemachine.Replica{Partition: p, Broker: id}] }
		if slices.ContainsFunc(ch.Leadership.ISR, leaves) {
			ps = append(ps, p)
		}
	}
	_, err := rm.PartitionStateMachine.UpdateLeaderEpochsAndAddRequests(ctx, ps)
	return err
}

// revertFailedElections restores the assignments of moves whose election in B3 has failed, so that they keep waiting.
// Either the state could not be read or written, or the target has left the ISR again and only the old replicas have
// complete logs. Unless ZooKeeper has refused a request, a move does end if its target is in sync and there is no live leader to keep.
func (rm *Manager) revertFailedElections(ctx context.Context, failures []statemachine.Failure,
	before map[*statemachine.Partition]kafka.ReplicaAssignment) error {
	ps := slicesx.Map(failures, func(f statemachine.Failure) *statemachine.Partition { return rm.State.Partition(f.Partition) })
	zk, err := rm.ZKClient.ReadStates(ctx, ps, rm.Settings.LeadersWriteISRs())
	for i, p := range ps {
		why := failures[i].Err
		writeFailed := !errors.Is(why, statemachine.ErrStateChange)
		switch {
		case writeFailed, errors.Is(why, zkpaths.ErrNoAuth):
			rm.keepWaiting(p, before[p])
		case err != nil, rm.State.Online(p, zk[p].Leader), !rm.isReassignmentComplete(p, before[p], zk[p]):
			p.Assignment = before[p]
		}
	}
	return err
}

// keepWaiting undoes B2 for a move whose state B3 could not write. No broker has been sent the target, so the old replicas
// are still needed. A move that only reorders replicas ends all the same, since it removes none.
func (rm *Manager) keepWaiting(p *statemachine.Partition, before kafka.ReplicaAssignment) {
	p.Assignment = before
	if before.Reassigning() {
		rm.Explain.StalledMove(p.TopicPartition, "could not end a reassignment", errStateNotWritten)
	}
}

var errStateNotWritten = errors.New("its state znode could not be updated; the error before this one in the log says why")

// notWritten returns the partitions of ps that are not in written.
func notWritten(ps, written []*statemachine.Partition) []*statemachine.Partition {
	isWritten := slicesx.Set(written)
	return slicesx.Filter(ps, func(p *statemachine.Partition) bool { return !isWritten[p] })
}

// allowsEnd reports whether a move to a may delete its old replicas.
func (rm *Manager) allowsEnd(p *statemachine.Partition, a kafka.ReplicaAssignment) bool {
	return !rm.Settings.GuardsDisks || rm.LostDisks.AllowsEnd(p, a)
}
