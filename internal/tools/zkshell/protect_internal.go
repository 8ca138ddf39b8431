package zkshell

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/loadable"
	"github.com/zkcontroller/zkcontroller/internal/tools/internaltopic"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// protectNewInternal refuses an internal topic whose configuration znode does not compact it. A znode without
// partitions is the first step of restoring a topic, and protectInternalCount checks those that are added to it.
func (c *Change) protectNewInternal(ctx context.Context, topic string) error {
	if !internaltopic.Is(topic) {
		return nil
	}
	if t, err := zkpaths.DecodeTopic(topic, c.request.Data); err != nil || len(t.Partitions) == 0 {
		return err
	}
	at := zkpaths.TopicConfigPath(topic)
	n, err := lookUp(ctx, c.store, zkpaths.GetData, at)
	if err != nil {
		return err
	}
	config, _ := zkpaths.DecodeConfig(at, n.Data) // a missing or damaged znode has no settings
	if err := internaltopic.ProtectNew(topic, config); err != nil {
		return refuse(c.Path, "%v; the brokers create it on first use, and in advance it needs that policy in %s; --force creates it", err, at)
	}
	return nil
}

// protectInternalCount refuses more partitions for an internal topic. Filling a gap is a repair, and so is putting
// back a partition whose state znode exists.
func (c *Change) protectInternalCount(ctx context.Context, topic string, before, after zkpaths.Topic) error {
	refusal := internaltopic.Protect(topic, internaltopic.GrowthHarm)
	if refusal == nil {
		return nil
	}
	last := int32(-1)
	for _, p := range before.Partitions {
		last = max(last, p.Partition)
	}
	var reads []zkpaths.Read
	for _, p := range after.Partitions {
		if p.Partition > last {
			state := zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: topic, Partition: p.Partition})
			reads = append(reads, zkpaths.Read{Op: zkpaths.Exists, Path: state})
		}
	}
	states, err := c.store.Read(ctx, reads)
	if err != nil {
		return fmt.Errorf("read below %s: %w", c.Path, err)
	}
	if slices.ContainsFunc(states, func(n zkpaths.Node) bool { return n.Code == zkpaths.NoNode }) {
		return refuse(c.Path, "%v; --force writes it", refusal)
	}
	return nil
}

// protectTopicConfig refuses a configuration that lets retention delete the records of an internal topic, or that
// brokers of any release could not use.
func (c *Change) protectTopicConfig() error {
	if path.Dir(c.Path) != zkpaths.ConfigTopics || c.request.Op == zkpaths.CreateSequential {
		return nil
	}
	after, err := zkpaths.DecodeConfig(c.Path, c.request.Data)
	if err != nil {
		return err
	}
	// If the znode is missing or damaged, running brokers still have the policy with which Kafka creates the topic.
	before := internaltopic.LeastConfig(c.Path)
	if c.Before != nil {
		if stored, err := zkpaths.DecodeConfig(c.Path, c.seen[0].Data); err == nil {
			before = stored
		}
	}
	if err := internaltopic.ProtectRecords(path.Base(c.Path), before, after); err != nil {
		return refuse(c.Path, "%v; --force writes it", err)
	}
	notAsked := func() []loadable.Broker { return nil }
	if why := loadable.WhyNot(notAsked, before, after); why != "" {
		return refuse(c.Path, "%s, or write it with --force", why)
	}
	return nil
}
