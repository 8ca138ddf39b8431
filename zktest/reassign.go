package zktest

import (
	"context"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Reassign asks for a partition's new replicas through /admin/reassign_partitions, with the preferred leader first. It
// returns when the controller has started the reassignment, or with the controller's reason for refusing it. The
// reassignment ends within moments; to act before that, call [Cluster.ReassignAndHold].
func (c *Cluster) Reassign(ctx context.Context, topic string, partition int32, replicas ...kafka.BrokerID) error {
	return named(c.limited(ctx).Reassign(ctx, kafka.TopicPartition{Topic: topic, Partition: partition}, replicas, false))
}

// ReassignAndHold is like [Cluster.Reassign], but the partition's new replicas fetch nothing, so the reassignment
// cannot end. It fails if replicas has no new one. Other partitions are not affected.
//
// [Cluster.AwaitReassignment], [Cluster.Heal], [Cluster.Reset] and [Cluster.DeleteTopic] end the hold, and so does
// replacing the plan. It outlasts restarts and [Cluster.Resume], and is not among the [Cluster.Faults].
func (c *Cluster) ReassignAndHold(ctx context.Context, topic string, partition int32, replicas ...kafka.BrokerID) error {
	return named(c.limited(ctx).Reassign(ctx, kafka.TopicPartition{Topic: topic, Partition: partition}, replicas, true))
}

// AwaitReassignment ends a partition's hold, and waits until it has no reassignment and the live brokers name its new
// replicas. If ctx ends first, or after 30 s if it has no deadline, the error says which replicas are not in sync.
func (c *Cluster) AwaitReassignment(ctx context.Context, topic string, partition int32) error {
	_, err := c.limited(ctx).AwaitReassignment(ctx, kafka.TopicPartition{Topic: topic, Partition: partition})
	return named(err)
}
