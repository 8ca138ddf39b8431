package zkshell

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// protectTopic refuses a change that would damage a working topic, as an outdated
// remedy can. A version does not show that: it stays the same when a broker returns,
// and is 0 again when a topic is recreated.
func (c *Change) protectTopic(ctx context.Context) error {
	switch name, isTopic := zkpaths.ParseTopicPath(c.Path); {
	case isTopic && c.request.Op == zkpaths.Set:
		return c.protectAssignment(ctx, name)
	case isTopic && c.request.Op == zkpaths.Create:
		return c.protectNewInternal(ctx, name)
	}
	if c.request.Op != zkpaths.Delete {
		return c.protectTopicConfig()
	}
	if path.Dir(c.Path) == zkpaths.ConfigTopics {
		n, err := lookUp(ctx, c.store, zkpaths.Exists, zkpaths.TopicPath(path.Base(c.Path)))
		if err != nil || n.Code == zkpaths.NoNode {
			return err
		}
		return refuse(c.Path, "the topic exists and would fall back to the default retention and cleanup policy; --force deletes its configuration")
	}
	for _, p := range []string{c.Path, c.Path + "/state"} {
		if tp, ok := zkpaths.ParsePartitionStatePath(p); ok {
			return c.protectState(ctx, tp)
		}
	}
	return nil
}

func (c *Change) protectAssignment(ctx context.Context, name string) error {
	before, damaged := zkpaths.DecodeTopic(name, c.seen[0].Data)
	after, err := zkpaths.DecodeTopic(name, c.request.Data)
	if err != nil {
		return err
	}
	if !before.ID.IsZero() && !after.ID.IsZero() && before.ID != after.ID {
		return refuse(c.Path, "the topic's id is %s, not %s, so the payload may be that of an earlier topic; --force writes it", before.ID, after.ID)
	}
	if tp, why := newContradiction(name, before, after); why != "" && damaged == nil {
		return refuse(c.Path, `the reassignment of %s would contradict itself (%s), and Kafka's next controller could delete replicas or fail; `+
			`use "zkcontroller reassign cancel", or empty adding_replicas and removing_replicas too; --force writes it`, tp, why)
	}
	if err := c.protectInternalCount(ctx, name, before, after); err != nil {
		return err
	}
	leaders, err := c.liveLeaders(ctx, name)
	if err != nil {
		return err
	}
	was, will := replicasOf(before), replicasOf(after)
	for _, l := range leaders {
		if n := l.of.Partition; !slices.Contains(will[n], l.id) && (damaged != nil || slices.Contains(was[n], l.id)) {
			return refuse(c.Path, `broker %d leads %s and would not be a replica, so records could be lost; keep it and use "zkcontroller reassign", or write with --force`, l.id, l.of)
		}
	}
	return nil
}

// newContradiction returns a partition whose assignment a change would make contradictory. Those that are so already
// must not block the repair of others.
func newContradiction(topic string, before, after zkpaths.Topic) (_ kafka.TopicPartition, why string) {
	already := map[int32]string{}
	for _, p := range before.Partitions {
		already[p.Partition] = health.Contradiction(p.ReplicaAssignment)
	}
	for _, p := range after.Partitions {
		if why := health.Contradiction(p.ReplicaAssignment); why != "" && why != already[p.Partition] {
			return kafka.TopicPartition{Topic: topic, Partition: p.Partition}, why
		}
	}
	return kafka.TopicPartition{}, ""
}

func (c *Change) protectState(ctx context.Context, tp kafka.TopicPartition) error {
	n, err := lookUp(ctx, c.store, zkpaths.GetData, zkpaths.TopicPath(tp.Topic))
	if err != nil {
		return err
	}
	if topic, err := zkpaths.DecodeTopic(tp.Topic, n.Data); err == nil && replicasOf(topic)[tp.Partition] == nil {
		return nil
	}
	leaders, err := c.liveLeaders(ctx, tp.Topic, fmt.Sprint(tp.Partition))
	if err != nil || leaders == nil {
		return err
	}
	return refuse(c.Path, "broker %d leads %s, whose ISR and leader epoch would be lost; --force deletes the node", leaders[0].id, tp)
}

func replicasOf(t zkpaths.Topic) map[int32][]kafka.BrokerID {
	replicas := map[int32][]kafka.BrokerID{}
	for _, p := range t.Partitions {
		replicas[p.Partition] = p.Replicas
	}
	return replicas
}

type leader struct {
	of kafka.TopicPartition
	id kafka.BrokerID
}

// liveLeaders returns the registered leaders of the given partitions, or of all that have a state.
func (c *Change) liveLeaders(ctx context.Context, topic string, partitions ...string) (leaders []leader, _ error) {
	dir := zkpaths.PartitionsPath(topic)
	if partitions == nil {
		n, err := lookUp(ctx, c.store, zkpaths.GetChildren, dir)
		if err != nil {
			return nil, err
		}
		partitions = n.Children
	}
	reads := []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}}
	for _, name := range partitions {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: dir + "/" + name + "/state"})
	}
	nodes, err := c.store.Read(ctx, reads)
	if err != nil {
		return nil, fmt.Errorf("read below %s: %w", dir, err)
	}
	for i, n := range nodes[1:] {
		tp, ok := zkpaths.ParsePartitionStatePath(reads[i+1].Path)
		state, err := zkpaths.DecodePartitionState(tp, n.Data, n.Stat.Version)
		if ok && err == nil && slices.Contains(nodes[0].Children, fmt.Sprint(state.Leader)) {
			leaders = append(leaders, leader{tp, state.Leader})
		}
	}
	return leaders, nil
}
