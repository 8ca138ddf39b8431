package statemachine

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// UpdateLeaderEpochs raises leader epochs, and takes stale members out of ISRs: brokers whose replica was deleted. It returns
// the partitions that were written; the others are reported. Unless it is nil, zk has their states, which the step
// before has just read.
func (sm *PartitionStateMachine) UpdateLeaderEpochs(ctx context.Context, ps []*Partition,
	zk States) (bumped []*Partition, err error) {
	return sm.updateLeaderEpochs(ctx, ps, zk, sm.Log.RaisedEpochs)
}

func (sm *PartitionStateMachine) updateLeaderEpochs(ctx context.Context, ps []*Partition,
	zk States, log func(States, PartitionResult)) (bumped []*Partition, err error) {
	for round := 0; len(ps) > 0; round++ {
		if round == MaxRetries {
			sm.reportConflicts(ps, "a higher leader epoch")
			break
		}
		if round > 0 || zk == nil {
			if zk, err = sm.ZooKeeper.ReadStates(ctx, ps); err != nil {
				return bumped, err
			}
		}
		plan := sm.State.planBumps(ps, zk)
		out, err := sm.ZooKeeper.Write(ctx, plan.Writes)
		if err != nil {
			return bumped, err
		}
		res := plan.Settle(out)
		for _, ch := range res.Done {
			ch.Partition.SetLeadership(*ch.Leadership)
			bumped = append(bumped, ch.Partition)
		}
		log(zk, res)
		ps = res.Retry
	}
	return bumped, nil
}

// UpdateLeaderEpochsAndAddRequests is UpdateLeaderEpochs followed by a LeaderAndIsr for all replicas.
func (sm *PartitionStateMachine) UpdateLeaderEpochsAndAddRequests(ctx context.Context, ps []*Partition) ([]*Partition, error) {
	bumped, err := sm.UpdateLeaderEpochs(ctx, ps, nil)
	if err != nil {
		return nil, err
	}
	for _, p := range bumped {
		sm.Outbox.AddLeaderAndISR(p, p.Leadership, p.Assignment.Replicas, false)
	}
	return bumped, nil
}

// FenceFollowers is UpdateLeaderEpochs followed by a LeaderAndIsr for the replicas that are live or in the ISR. The
// fetches of the other replicas then fail until they have registered again.
func (sm *PartitionStateMachine) FenceFollowers(ctx context.Context, ps []*Partition) ([]*Partition, error) {
	bumped, err := sm.updateLeaderEpochs(ctx, ps, nil, sm.Log.FencedFollowers)
	if err != nil {
		return nil, err
	}
	for _, p := range bumped {
		// A leader in its controlled shutdown is not live, but needs the epoch to add a successor to the ISR.
		needsEpoch := func(id kafka.BrokerID) bool { return sm.State.Live(id) || slices.Contains(p.ISR, id) }
		sm.Outbox.AddLeaderAndISR(p, p.Leadership, slicesx.Filter(p.Assignment.Replicas, needsEpoch), false)
	}
	return bumped, nil
}
