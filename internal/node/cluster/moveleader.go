package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/faultop"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// MoveLeader makes a broker lead a partition as an operator would: a reassignment puts it first, and
// a preferred election follows. A broker without a replica takes over that of the present leader.
// It returns when the live brokers name the new leader.
func (c *Cluster) MoveLeader(ctx context.Context, tp kafka.TopicPartition, to kafka.BrokerID) error {
	replicas, err := c.Replicas(tp)
	if err == nil {
		err = c.CheckBrokers(to)
	}
	if err != nil {
		return err
	}
	bounded, cancel := context.WithTimeout(ctx, catchUpTimeout)
	_ = c.awaitSettled(bounded, followersOf(tp.Topic)) // a broker that has just returned is about to be in sync
	cancel()
	now, _ := c.Leadership(tp)
	if now.Leader == to {
		return nil
	}
	leaves := to
	if !slices.Contains(replicas, to) {
		leaves = now.Leader
	}
	target := append([]kafka.BrokerID{to}, slicesx.Filter(replicas, func(id kafka.BrokerID) bool { return id != leaves })...)
	if err := c.checkMove(ctx, tp, now, replicas, target); err != nil {
		return err
	}
	c.Notes.Accepted(brokers.FaultRequest{Broker: to, Op: faultop.OpMoveLeader, Partitions: []string{tp.String()}})
	if !slices.Equal(replicas, target) {
		err = c.reassignAndWait(ctx, tp, target)
	}
	if err == nil {
		err = c.electPreferred(ctx, tp)
	}
	if err == nil {
		err = c.awaitSettled(ctx, followersOf(tp.Topic))
	}
	if err != nil {
		return fmt.Errorf("make broker %d the leader of %s: %w", to, tp, err)
	}
	return nil
}

// checkMove refuses a move that could not end: a reassignment waits for all its replicas to be in sync.
func (c *Cluster) checkMove(ctx context.Context, tp kafka.TopicPartition, now kafka.Leadership, replicas, target []kafka.BrokerID) error {
	to, needed := target[0], target
	if slices.Equal(replicas, target) {
		needed = target[:1]
	}
	if now.Leader == kafka.NoLeader {
		return errkind.NotNow("%s has no leader to move; start one of its replicas %s", tp, humanize.BrokerList(replicas))
	}
	if len(c.HeldReplicas(tp)) > 0 {
		return errkind.NotNow("the leader of %s cannot be moved while its reassignment is held; wait for the reassignment first, or stop broker %d", tp, now.Leader)
	}
	for _, id := range needed {
		if slices.Contains(replicas, id) && !slices.Contains(now.ISR, id) {
			return errkind.NotNow("broker %d cannot become the leader of %s while broker %d is not in its ISR %s; end that one's faults first", to, tp, id, humanize.BrokerList(now.ISR))
		}
	}
	healthy, err := c.Healthy(ctx)
	if err == nil && !slices.Contains(replicas, to) && c.Brokers.WithID(to) != nil && !slices.Contains(healthy, to) {
		return errkind.NotNow("broker %d has no replica of %s, and its faults keep it from copying one; end them first", to, tp)
	}
	return err
}

// reassignAndWait gives a partition new replicas, and waits until that is complete. It prefers the request to the
// znode, because a KRaft controller takes only that.
func (c *Cluster) reassignAndWait(ctx context.Context, tp kafka.TopicPartition, target []kafka.BrokerID) error {
	start := c.requestReassignment
	if !c.Version().AtLeast(kafka.V2_4IV0) {
		start = c.Reassign
	}
	if err := start(ctx, tp, target); err != nil {
		return err
	}
	return c.Poll(ctx, func() (bool, error) {
		replicas, running, err := c.reassignmentOf(tp)
		return !running && slices.Equal(replicas, target), err // KRaft writes to ZooKeeper only after it has answered
	})
}

func (c *Cluster) requestReassignment(ctx context.Context, tp kafka.TopicPartition, target []kafka.BrokerID) error {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	req.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: tp.Topic,
		Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Partition: tp.Partition, Replicas: slicesx.Convert[int32](target)}}}}
	return c.toController().ask(ctx, req, func(answer kmsg.Response) error {
		resp := answer.(*kmsg.AlterPartitionAssignmentsResponse)
		err := AnswerError(resp.ErrorCode, resp.ErrorMessage)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				err = errors.Join(err, AnswerError(p.ErrorCode, p.ErrorMessage))
			}
		}
		return err
	})
}

func (c *Cluster) electPreferred(ctx context.Context, tp kafka.TopicPartition) error {
	req := kmsg.NewPtrElectLeadersRequest()
	req.Version, req.Topics = 2, []kmsg.ElectLeadersRequestTopic{{Topic: tp.Topic, Partitions: []int32{tp.Partition}}}
	return c.toController().ask(ctx, req, func(answer kmsg.Response) error {
		resp := answer.(*kmsg.ElectLeadersResponse)
		err := AnswerError(resp.ErrorCode, nil)
		for _, t := range resp.Topics {
			for _, p := range t.Partitions {
				if kafka.ErrorCode(p.ErrorCode) != kafka.ElectionNotNeeded { // the reassignment has removed the old leader
					err = errors.Join(err, AnswerError(p.ErrorCode, p.ErrorMessage))
				}
			}
		}
		return err
	})
}
