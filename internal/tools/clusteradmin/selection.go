package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Selection is the partitions that a user named.
type Selection struct {
	All        bool
	Partitions []kafka.TopicPartition
	Topics     []string
	Names      []string // each is a topic or a partition; only the cluster can tell which
}

// PartitionNamed returns the partition that is written exactly as name, such as orders-0.
func PartitionNamed(name string) (kafka.TopicPartition, bool) {
	tp, err := kafka.ParseTopicPartition(name)
	return tp, err == nil && tp.String() == name && kafka.ValidTopicName(tp.Topic) == ""
}

// Resolve returns each selected partition once. The result is empty only if s.All is set.
func (s Selection) Resolve(ctx context.Context, admin Reader) ([]kafka.TopicPartition, error) {
	if s.All {
		return nil, nil
	}
	topics, err := s.describe(ctx, admin)
	if err != nil {
		return nil, err
	}
	hidden := func(topic string) bool { return topics[topic].denied != nil }
	tps, whole := slices.Clone(s.Partitions), slices.Clone(s.Topics)
	for _, name := range s.Names {
		tp, wellFormed := PartitionNamed(name)
		_, isTopic := topics[name]
		_, isPartition := topics.partition(tp)
		switch {
		case !wellFormed:
			whole = append(whole, name)
		case !isTopic:
			tps = append(tps, tp)
		case !isPartition && !hidden(tp.Topic):
			whole = append(whole, name)
		case hidden(name) || hidden(tp.Topic):
			return nil, errkind.Usage.Errorf("%[1]s may be a topic or a partition, and ACLs hide which; give --partition %[1]s or --topic %[1]s", name)
		default:
			return nil, errkind.Usage.Errorf("%[1]s is both a topic and a partition of %[2]s; give --topic %[1]s or --partition %[1]s", name, tp.Topic)
		}
	}
	for _, name := range whole {
		switch t, ok := topics[name]; {
		case !ok:
			return nil, fmt.Errorf("%s: %w", name, ErrTopicMissing)
		case hidden(name):
			return nil, errkind.Refused.Errorf("listing the partitions of %s needs Describe on the topic; name each with --partition", name)
		case len(t.Partitions) == 0:
			return nil, fmt.Errorf(`%s has no readable partitions; see "topics describe"`, name)
		}
		for _, p := range topics[name].Partitions {
			tps = append(tps, kafka.TopicPartition{Topic: name, Partition: p.Partition})
		}
	}
	if len(tps) == 0 {
		return nil, errors.New("no partition is named")
	}
	return slicesx.Distinct(tps), nil
}

// ResolveIn is Resolve for a copy of a cluster's znodes.
func (s Selection) ResolveIn(ctx context.Context, tree zkmeta.Source) ([]kafka.TopicPartition, error) {
	return s.Resolve(ctx, ByZnode{Store: adminzk.ReadOnly{Reader: tree}, FromSnapshot: true})
}

// describe returns the topics that the names may refer to.
func (s Selection) describe(ctx context.Context, admin Reader) (TopicIndex, error) {
	names := slices.Clone(s.Topics)
	for _, name := range s.Names {
		if kafka.ValidTopicName(name) == "" {
			names = append(names, name)
		}
		if tp, ok := PartitionNamed(name); ok {
			names = append(names, tp.Topic)
		}
	}
	if len(names) == 0 {
		return IndexTopics(nil), nil
	}
	described, err := admin.DescribeTopics(ctx, slicesx.Distinct(names), false)
	if NotAuthorized(err) {
		err = nil // the topics say which of them are hidden
	}
	return IndexTopics(described), err
}
