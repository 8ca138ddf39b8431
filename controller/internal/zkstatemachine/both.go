package zkstatemachine

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller/internal/record"
	"github.com/zkcontroller/zkcontroller/controller/internal/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Steps that change partitions together with their replicas.

// ElectAndTakeOffline takes ps to OnlinePartition, which elects their leaders, and then rs to OfflineReplica. It returns
// the elections. rs must be sorted by partition.
func (sm *PartitionStateMachine) ElectAndTakeOffline(ctx context.Context, ps []*statemachine.Partition, s statemachine.Strategy, rs []statemachine.Replica) ([]statemachine.PartitionChange, error) {
	if !sm.Settings.KafkaOrder {
		// The default. It has the result of the two steps below, with one read and one write for both, so read those.
		return sm.electAndTakeOfflineAtOnce(ctx, ps, s, rs)
	}
	elected, err := sm.HandleStateChanges(ctx, ps, statemachine.OnlinePartition, s)
	if err != nil {
		return nil, err
	}
	return elected.Done, sm.ReplicaStateMachine.HandleStateChanges(ctx, rs, statemachine.OfflineReplica)
}

// electAndTakeOfflineAtOnce is ElectAndTakeOffline in fewer round trips. A replica whose partition gets no new
// leader does not depend on the elections, so it leaves the ISR in the same read and the same write (adr/0019).
func (sm *PartitionStateMachine) electAndTakeOfflineAtOnce(ctx context.Context, ps []*statemachine.Partition, s statemachine.Strategy, rs []statemachine.Replica) ([]statemachine.PartitionChange, error) {
	const online, offline = statemachine.OnlinePartition, statemachine.OfflineReplica
	need := statemachine.NeedState(ps, online)
	electing := slicesx.Set(ps)
	followed := slices.DeleteFunc(PartitionsOf(AbleTo(rs, offline)), func(p *statemachine.Partition) bool { return electing[p] || !p.HasLeadership })
	zk, err := sm.ZKClient.ReadStates(ctx, slices.Concat(need, followed), false)
	if err != nil {
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	mayBeUnclean, err := sm.Configs.UncleanConfigs(ctx, need, zk, s)
	if err != nil {
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	election := sm.State.PlanPartitions(ps, online, s, zk, mayBeUnclean)
	for _, failure := range election.Failures {
		delete(electing, sm.State.Partition(failure.Partition))
	}
	now, later := make([]statemachine.Replica, 0, len(rs)), make([]statemachine.Replica, 0, len(need))
	for _, r := range rs {
		if _, read := zk[r.Partition]; !read || electing[r.Partition] {
			later = append(later, r)
		} else {
			now = append(now, r)
		}
	}
	removal := sm.ReplicaStateMachine.planRemovals(sm.ReplicaStateMachine.stepReplicas(now, offline), zk)
	out, err := sm.ZKClient.Write(ctx, slices.Concat(election.Writes, removal.Writes))
	if err != nil {
		sm.LeaderLog.Unconfirmed(election, record.ElectedBy(s), zk)
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	elected := election.Settle(out[:len(election.Writes)])
	sm.commitPartitions(elected, online, s, zk)
	rest, zk, err := sm.ReplicaStateMachine.commitRemovals(ctx, removal.Settle(out[len(election.Writes):]), zk)
	if err != nil {
		return nil, err
	}

	// What is left had a conflict, or has several replicas that leave.
	again, err := sm.tryStateChanges(ctx, elected.Retry, online, s, zkclient.MaxRetries-1)
	if err != nil {
		return nil, err
	}
	if err := sm.ReplicaStateMachine.removeReplicasFromISR(ctx, rest, zk); err != nil {
		return nil, err
	}
	done := append(elected.Done, again.Done...)
	return done, sm.ReplicaStateMachine.HandleStateChanges(ctx, later, offline, done...)
}

// Adopt takes partitions that have a leader already into service, as a new
// controller does at its start.
func (sm *PartitionStateMachine) Adopt(ctx context.Context, ps []*statemachine.Partition) error {
	var online, offline []statemachine.Replica
	for _, p := range ps {
		for _, id := range slicesx.Distinct(p.Assignment.Replicas) {
			r := statemachine.Replica{Partition: p, Broker: id}
			if sm.State.Online(p, id) {
				sm.ReplicaStateMachine.loadReplica(r, statemachine.OnlineReplica)
				sm.Demotions.Expect(id) // it may have missed an election of the last controller
				online = append(online, r)
			} else {
				sm.ReplicaStateMachine.loadReplica(r, statemachine.ReplicaDeletionIneligible)
				offline = append(offline, r)
			}
		}
		if sm.State.Online(p, p.Leader) {
			sm.loadPartition(p, statemachine.OnlinePartition)
		} else {
			sm.loadPartition(p, statemachine.OfflinePartition)
		}
	}
	if err := sm.ReplicaStateMachine.HandleStateChanges(ctx, online, statemachine.OnlineReplica); err != nil {
		return err
	}
	if err := sm.ReplicaStateMachine.HandleStateChanges(ctx, offline, statemachine.OfflineReplica); err != nil {
		return err
	}
	_, err := sm.HandleStateChanges(ctx, slices.DeleteFunc(slices.Clone(ps), func(p *statemachine.Partition) bool {
		return p.State != statemachine.OfflinePartition
	}), statemachine.OnlinePartition, statemachine.OfflineElection)
	return err
}

// StartOver takes a partition that has never had a leader out of the state machines. Without replicas, it counts as new.
func (sm *PartitionStateMachine) StartOver(p *statemachine.Partition) {
	for _, r := range Replicas(p, slicesx.Distinct(p.Assignment.Replicas)) {
		sm.StateLog.Replica(r, statemachine.NonExistentReplica, transition.Forgotten)
		sm.State.ForgetReplica(r)
	}
	sm.StateLog.Partition(p, statemachine.NonExistentPartition, transition.Forgotten)
	p.State = statemachine.NonExistentPartition
}

// ForgetStates takes a topic out of the state machines, whatever states it is in.
func (sm *PartitionStateMachine) ForgetStates(name string) {
	if t := sm.State.Topic(name); t != nil {
		for _, p := range t.Partitions() {
			if p.State != statemachine.NonExistentPartition {
				sm.StateLog.Partition(p, statemachine.NonExistentPartition, transition.Forgotten)
			}
			for _, r := range Replicas(p, slicesx.Distinct(p.Assignment.Replicas)) {
				if r.Replica(r.Broker) != statemachine.NonExistentReplica {
					sm.StateLog.Replica(r, statemachine.NonExistentReplica, transition.Forgotten)
				}
			}
		}
	}
	sm.State.ForgetTopic(name)
}
