package zktest

import (
	"context"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Reassign asks for a partition's new replicas through /admin/reassign_partitions, with the preferred leader first. It
// returns when the controller has started the reassignment, or with the controller's reason for refusing it. To keep
// the reassignment from ending, first call [Cluster.Pause] for a broker that gets a new replica.
func (c *Cluster) Reassign(ctx context.Context, topic string, partition int32, replicas ...kafka.BrokerID) error {
	return named(c.checked(ctx).Reassign(ctx, kafka.TopicPartition{Topic: topic, Partition: partition}, replicas))
}

// AwaitReassignment waits until a partition has no reassignment, and the live brokers name its new replicas. If ctx
// ends first, or after 30 s if it has no deadline, the error says which replicas are not in sync.
func (c *Cluster) AwaitReassignment(ctx context.Context, topic string, partition int32) error {
	_, err := c.checked(ctx).AwaitReassignment(ctx, kafka.TopicPartition{Topic: topic, Partition: partition})
	return named(err)
}
