package statemachine

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// The main path of a broker's failure or controlled shutdown: its partitions get new leaders, and it leaves their ISRs.

// ElectAndTakeOffline takes ps to OnlinePartition, which elects their leaders, and then rs to OfflineReplica. It returns
// the elections. rs must be sorted by partition.
func (sm *PartitionStateMachine) ElectAndTakeOffline(ctx context.Context, ps []*Partition, s Strategy,
	rs []Replica) ([]PartitionChange, error) {
	if !sm.KafkaOrder {
		// The default: the same result as Kafka's two steps below, in fewer round trips.
		return sm.electAndTakeOfflineAtOnce(ctx, ps, s, rs)
	}
	elected, err := sm.HandleStateChanges(ctx, ps, OnlinePartition, s)
	if err != nil {
		return nil, err
	}
	return elected.Done, sm.replicas.HandleStateChanges(ctx, rs, OfflineReplica)
}

// electAndTakeOfflineAtOnce is ElectAndTakeOffline in fewer round trips. A replica whose partition gets no new
// leader does not depend on the elections, so it leaves the ISR in the same read and the same write
// (DESIGN.md#round-trips).
//
// Suppose that a broker fails which leads a-0 and follows b-0. One write elects a leader for a-0, and takes the broker out
// of the ISR of b-0. Its replica of a-0 goes offline afterwards, from the state that the election has written.
func (sm *PartitionStateMachine) electAndTakeOfflineAtOnce(ctx context.Context, ps []*Partition, s Strategy,
	rs []Replica) ([]PartitionChange, error) {
	const online, offline = OnlinePartition, OfflineReplica

	// One read and one write, for the elections and for the replicas that do not depend on them.
	elections, zk, err := sm.readAndPlan(ctx, ps, online, s, partitionsWithoutElection(rs, ps))
	if err != nil {
		return nil, err
	}
	independent, dependent := sm.splitByElection(rs, ps, elections, zk)
	removals := sm.replicas.planRemovals(sm.replicas.stepReplicas(independent, offline), zk)
	out, err := sm.ZooKeeper.Write(ctx, slices.Concat(elections.Writes, removals.Writes))
	if err != nil {
		sm.Log.Unconfirmed(elections, s, zk)
		return nil, fmt.Errorf("move to %s: %w", online, err)
	}
	elected := elections.Settle(out[:len(elections.Writes)])
	sm.commitPartitions(elected, online, s, zk)
	stillInISR, zk, err := sm.replicas.commitRemovals(ctx, removals.Settle(out[len(elections.Writes):]), zk)
	if err != nil {
		return nil, err
	}

	// More writes, if one had a version conflict, or if several replicas leave the same ISR.
	retried, err := sm.tryStateChanges(ctx, elected.Retry, online, s, MaxRetries-1)
	if err != nil {
		return nil, err
	}
	if err := sm.replicas.removeReplicasFromISR(ctx, stillInISR, zk); err != nil {
		return nil, err
	}

	// The replicas that had to wait for the elections.
	done := append(elected.Done, retried.Done...)
	return done, sm.replicas.HandleStateChanges(ctx, dependent, offline, done...)
}

// partitionsWithoutElection returns the partitions whose ISRs rs may have to leave, except those in electing.
func partitionsWithoutElection(rs []Replica, electing []*Partition) []*Partition {
	hasElection := slicesx.Set(electing)
	return slices.DeleteFunc(PartitionsOf(AbleTo(rs, OfflineReplica)), func(p *Partition) bool {
		return hasElection[p] || !p.HasLeadership
	})
}

// splitByElection separates the replicas that can go offline beside the elections of ps from those that must wait. A
// replica waits if its partition gets a new leader, or if zk lacks that partition's state.
func (sm *PartitionStateMachine) splitByElection(rs []Replica, ps []*Partition,
	elections *PartitionPlan, zk States) (independent, dependent []Replica) {
	getsLeader := slicesx.Set(ps)
	for _, failure := range elections.Failures {
		delete(getsLeader, sm.State.Partition(failure.Partition))
	}
	independent, dependent = make([]Replica, 0, len(rs)), make([]Replica, 0, len(ps))
	for _, r := range rs {
		if _, read := zk[r.Partition]; !read || getsLeader[r.Partition] {
			dependent = append(dependent, r)
		} else {
			independent = append(independent, r)
		}
	}
	return independent, dependent
}
