package statemachine

import (
	"context"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// fewDeletions is the largest number of partitions whose deletion shows every write, as in Kafka.
const fewDeletions = 16

// OfflineForDeletion takes the sorted live replicas of topics offline whose deletion starts.
//
// Kafka reads each state and writes it once per replica, although no broker is told the results. A large deletion
// writes each state once, from memory and conditional on the cached version. That write must precede the
// StopReplica: a later controller would otherwise have the old leader serve an empty log (DESIGN.md#round-trips).
func (sm *ReplicaStateMachine) OfflineForDeletion(ctx context.Context, rs []Replica) error {
	// Where leaders write ISRs themselves, memory may be behind, and each conflict costs a round trip.
	if sm.KafkaOrder || sm.Version.LeadersWriteISRs() || len(PartitionsOf(rs)) <= fewDeletions {
		return sm.HandleStateChanges(ctx, rs, OfflineReplica)
	}
	var rest []Replica // take Kafka's steps
	var groups [][]Replica
	var states []kafka.Leadership
	var writes []zkpaths.Write
	for group := range byPartition(rs) {
		next, ok := leaveISR(sm.State, group)
		if !ok {
			rest = append(rest, group...)
			continue
		}
		groups, states = append(groups, group), append(states, next)
		writes = append(writes, SetState(group[0].TopicPartition, next, next.ZKVersion))
	}
	out, err := sm.ZooKeeper.Write(ctx, writes)
	if err != nil {
		return err
	}
	for i, group := range groups {
		if !out[i].OK() {
			rest = append(rest, group...)
			continue
		}
		p := group[0].Partition
		states[i].ZKVersion = out[i].Version
		sm.Log.LeftISRForDeletion(p, p.Leadership, states[i])
		p.SetLeadership(states[i])
		for _, r := range group { // each is sent a StopReplica when its deletion starts
			sm.SetReplica(r, OfflineReplica)
		}
	}
	return sm.HandleStateChanges(ctx, rest, OfflineReplica)
}
