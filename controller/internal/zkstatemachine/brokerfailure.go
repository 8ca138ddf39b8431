package zkstatemachine

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller/internal/record"
	"github.com/zkcontroller/zkcontroller/controller/internal/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// The main path of a broker's failure or controlled shutdown: its partitions get new leaders, and it leaves their ISRs.

// ElectAndTakeOffline takes ps to OnlinePartition, which elects their leaders, and then rs to OfflineReplica. It returns
// the elections. rs must be sorted by partition.
func (sm *PartitionStateMachine) ElectAndTakeOffline(ctx context.Context, ps []*statemachine.Partition, s statemachine.Strategy, rs []statemachine.Replica) ([]statemachine.PartitionChange, error) {
	if !sm.Settings.KafkaOrder {
		// The default: the same result as Kafka's two steps below, in fewer round trips.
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
	followed := slices.DeleteFunc(PartitionsOf(AbleTo(rs, offline)), func(p *statemachine.Partition) bool {
		return electing[p] || !p.HasLeadership
	})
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
