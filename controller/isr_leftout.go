package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// leftOutRow is an accepted row of an AlterPartition whose new follower does not join, because it is not live.
type leftOutRow struct {
	partition *statemachine.Partition
	sender    kafka.BrokerID
	answer    *events.AlterPartitionResult
}

// fenceLeftOut raises the leader epochs of the rows' partitions, and changes their answers. If ZooKeeper refuses an
// epoch, the answer stays as it is.
//
// Only a new leader epoch ends such a proposal on every release from 2.7 to 3.1. Leaders of 2.7.0, 2.7.1 and 2.8.0
// ignore a success that changes nothing, and never change that ISR again. The others repeat the proposal at each fetch,
// and their high watermark waits for the follower until it lags.
//
// The answer is FENCED_LEADER_EPOCH, so that the leader proposes nothing more before its LeaderAndIsr. After a success
// it could, and the late answer to that would make Kafka 2.7 and 2.8 drop their next proposal (KAFKA-12686).
func (c *Controller) fenceLeftOut(ctx context.Context, rows []leftOutRow) error {
	if len(rows) == 0 {
		return nil
	}
	ps := slicesx.Map(rows, func(r leftOutRow) *statemachine.Partition { return r.partition })
	bumped, err := c.partitionStateMachine.FenceFollowers(ctx, slicesx.Distinct(ps)) // a request can repeat a partition
	if err != nil {
		return err
	}
	isBumped := slicesx.Set(bumped)
	for _, r := range rows {
		p := r.partition
		if !isBumped[p] {
			continue
		}
		*r.answer = events.AlterPartitionResult{Error: kafka.FencedLeaderEpoch}
		// The guard against lost disks withholds LeaderAndIsr from an unverified broker, which would create an empty
		// folder. But a leader that proposes an ISR has its folder, and without the epoch it would refuse its followers.
		if p.Leader == r.sender && c.state.Unverified(r.sender) {
			c.outbox.LeaderAndISR([]kafka.BrokerID{r.sender}, c.state.LeaderAndISREntry(p, p.Leadership, false))
		}
	}
	return nil
}
