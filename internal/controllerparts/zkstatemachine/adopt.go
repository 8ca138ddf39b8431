package zkstatemachine

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// How partitions and their replicas enter and leave the state machines during a term, without a legal transition.

// Adopt takes partitions that have a leader already into service, as a new
// controller does at its start.
func (sm *PartitionStateMachine) Adopt(ctx context.Context, ps []*statemachine.Partition) error {
	var online, offline []statemachine.Replica
	for _, p := range ps {
		for _, id := range slicesx.Distinct(p.Assignment.Replicas) {
			r := statemachine.Replica{Partition: p, Broker: id}
			if sm.State.Online(p, id) {
				sm.replicas.loadReplica(r, statemachine.OnlineReplica)
				sm.Outbox.ExpectDemotion(id) // it may have missed an election of the last controller
				online = append(online, r)
			} else {
				sm.replicas.loadReplica(r, statemachine.ReplicaDeletionIneligible)
				offline = append(offline, r)
			}
		}
		if sm.State.Online(p, p.Leader) {
			sm.loadPartition(p, statemachine.OnlinePartition)
		} else {
			sm.loadPartition(p, statemachine.OfflinePartition)
		}
	}
	if err := sm.replicas.HandleStateChanges(ctx, online, statemachine.OnlineReplica); err != nil {
		return err
	}
	if err := sm.replicas.HandleStateChanges(ctx, offline, statemachine.OfflineReplica); err != nil {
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
		sm.Log.Replica(r, statemachine.NonExistentReplica, statemachine.Forgotten)
		sm.State.ForgetReplica(r)
	}
	sm.Log.Partition(p, statemachine.NonExistentPartition, statemachine.Forgotten)
	p.State = statemachine.NonExistentPartition
}

// ForgetStates takes a topic out of the state machines, whatever states it is in.
func (sm *PartitionStateMachine) ForgetStates(name string) {
	if t := sm.State.Topic(name); t != nil {
		for _, p := range t.Partitions() {
			if p.State != statemachine.NonExistentPartition {
				sm.Log.Partition(p, statemachine.NonExistentPartition, statemachine.Forgotten)
			}
			for _, r := range Replicas(p, slicesx.Distinct(p.Assignment.Replicas)) {
				if r.Replica(r.Broker) != statemachine.NonExistentReplica {
					sm.Log.Replica(r, statemachine.NonExistentReplica, statemachine.Forgotten)
				}
			}
		}
	}
	sm.State.ForgetTopic(name)
}
