package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func (a ByRequest) CreateTopic(ctx context.Context, t NewTopic) error {
	row := kmsg.NewCreateTopicsRequestTopic()
	row.Topic, row.NumPartitions, row.ReplicationFactor = t.Name, int32(t.Partitions), int16(t.ReplicationFactor)
	for i, ids := range t.Assignment {
		row.NumPartitions, row.ReplicationFactor = -1, -1
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(i), numbers(ids)
		row.ReplicaAssignment = append(row.ReplicaAssignment, a)
	}
	for key, value := range t.Config {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, &value
		row.Configs = append(row.Configs, c)
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = a.validateOnly
	req.TimeoutMillis, req.Topics = a.millis(), []kmsg.CreateTopicsRequestTopic{row}
	resp, doubt, err := askToChange[*kmsg.CreateTopicsResponse](ctx, a, req)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return fmt.Errorf("the response has %d topics, expected one", len(resp.Topics))
	}
	return doubt(topicError(answerError(resp, resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)))
}

func (a ByRequest) AddPartitions(ctx context.Context, topic string, count int, rows [][]kafka.BrokerID) error {
	row := kmsg.NewCreatePartitionsRequestTopic()
	row.Topic, row.Count = topic, int32(count)
	if rows != nil {
		t, err := a.one(ctx, topic)
		if err != nil {
			return err
		}
		for _, ids := range rows[min(len(t.Partitions), len(rows)):] {
			as := kmsg.NewCreatePartitionsRequestTopicAssignment()
			as.Replicas = numbers(ids)
			row.Assignment = append(row.Assignment, as)
		}
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly = a.validateOnly
	req.TimeoutMillis, req.Topics = a.millis(), []kmsg.CreatePartitionsRequestTopic{row}
	resp, doubt, err := askToChange[*kmsg.CreatePartitionsResponse](ctx, a, req)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return fmt.Errorf("the response has %d topics, expected one", len(resp.Topics))
	}
	return doubt(topicError(answerError(resp, resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)))
}

func (a ByRequest) AlterConfig(ctx context.Context, topic string, set map[string]string, drop []string) error {
	node, err := a.controller(ctx)
	if err != nil {
		return err
	}
	e := entity{topic: topic}
	refusals, err := a.alterConfigs(ctx, node, []kmsg.IncrementalAlterConfigsRequestResource{alteration(e, set, drop)})
	return cmp.Or(err, topicError(refusals[topic]))
}

func (a ByRequest) DeleteTopic(ctx context.Context, topic string) error {
	if a.validateOnly { // the request has no such field
		_, err := a.one(ctx, topic)
		return err
	}
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis, req.TopicNames = a.millis(), []string{topic}
	row := kmsg.NewDeleteTopicsRequestTopic()
	row.Topic = &topic
	req.Topics = append(req.Topics, row) // version 6 asks by this list, older ones by names
	resp, doubt, err := askToChange[*kmsg.DeleteTopicsResponse](ctx, a, req)
	if err != nil {
		return err
	}
	if len(resp.Topics) != 1 {
		return fmt.Errorf("the response has %d topics, expected one", len(resp.Topics))
	}
	return doubt(topicError(answerError(resp, resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)))
}

// one returns a topic that must exist.
func (a ByRequest) one(ctx context.Context, name string) (Topic, error) {
	if why := kafka.ValidTopicName(name); why != "" {
		return Topic{}, errors.New(why)
	}
	topics, err := a.DescribeTopics(ctx, []string{name}, false)
	if err != nil || len(topics) == 0 {
		return Topic{}, cmp.Or(err, ErrTopicMissing)
	}
	return topics[0], nil
}

// topicError turns the two commonest answers into the errors that ByZnode returns.
func topicError(err error) error {
	switch {
	case errors.Is(err, kafka.UnknownTopicOrPartition):
		return ErrTopicMissing
	case !errors.Is(err, kafka.TopicAlreadyExists):
		return err
	case strings.Contains(err.Error(), "marked for deletion"):
		return errTopicDeleting
	}
	return ErrTopicExists
}
