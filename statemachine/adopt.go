package statemachine

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// How partitions and their replicas enter and leave the state machines during a term, without a legal transition.

// Adopt takes partitions that have a leader already into service, as a new
// controller does at its start.
func (sm *PartitionStateMachine) Adopt(ctx context.Context, ps []*Partition) error {
	var online, offline []Replica
	for _, p := range ps {
		for _, id := range slicesx.Distinct(p.Assignment.Replicas) {
			r := Replica{Partition: p, Broker: id}
			if sm.State.Online(p, id) {
				sm.replicas.loadReplica(r, OnlineReplica)
				sm.Outbox.ExpectDemotion(id) // it may have missed an election of the last controller
				online = append(online, r)
			} else {
				sm.replicas.loadReplica(r, ReplicaDeletionIneligible)
				offline = append(offline, r)
			}
		}
		if sm.State.Online(p, p.Leader) {
			sm.loadPartition(p, OnlinePartition)
		} else {
			sm.loadPartition(p, OfflinePartition)
		}
	}
	if err := sm.replicas.HandleStateChanges(ctx, online, OnlineReplica); err != nil {
		return err
	}
	if err := sm.replicas.HandleStateChanges(ctx, offline, OfflineReplica); err != nil {
		return err
	}
	_, err := sm.HandleStateChanges(ctx, slices.DeleteFunc(slices.Clone(ps), func(p *Partition) bool {
		return p.State != OfflinePartition
	}), OnlinePartition, OfflineElection)
	return err
}

// StartOver takes a partition that has never had a leader out of the state machines. Without replicas, it counts as new.
func (sm *PartitionStateMachine) StartOver(p *Partition) {
	for _, r := range Replicas(p, slicesx.Distinct(p.Assignment.Replicas)) {
		sm.Log.Replica(r, NonExistentReplica, Forgotten)
		sm.State.forgetReplica(r)
	}
	sm.Log.Partition(p, NonExistentPartition, Forgotten)
	p.State = NonExistentPartition
}

// ForgetStates takes a topic out of the state machines, whatever states it is in.
func (sm *PartitionStateMachine) ForgetStates(name string) {
	if t := sm.State.Topic(name); t != nil {
		for _, p := range t.Partitions() {
			if p.State != NonExistentPartition {
				sm.Log.Partition(p, NonExistentPartition, Forgotten)
			}
			for _, r := range Replicas(p, slicesx.Distinct(p.Assignment.Replicas)) {
				if r.Replica(r.Broker) != NonExistentReplica {
					sm.Log.Replica(r, NonExistentReplica, Forgotten)
				}
			}
		}
	}
	sm.State.ForgetTopic(name)
}
