package brokernode

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// refuseEmptyLeaders keeps brokers without a disk from starting in the ISR of a partition that has another
// replica. They could be elected without its records, and that replica would then delete its own.
func (b *Brokers) refuseEmptyLeaders(ctx context.Context) error {
	empty := map[kafka.BrokerID]bool{}
	for _, p := range b.o.Brokers {
		if p.Broker.Logs == nil || len(p.Broker.Logs.Dirs) == 0 {
			empty[p.Broker.ID] = true
		}
	}
	if len(empty) == 0 || b.cluster != nil || b.o.Force { // a Cluster checks its path when it claims it
		return nil
	}
	z, isEmpty := b.All()[0], func(id kafka.BrokerID) bool { return empty[id] }
	shared, err := sharedPartitions(ctx, z, isEmpty)
	if err != nil {
		return err
	}
	states, err := readAll(ctx, z, slicesx.Map(shared, func(p assignedPartition) string { return zkpaths.PartitionStatePath(p.TopicPartition) }))
	if err != nil {
		return err
	}
	for i, p := range shared {
		if states[i].Code == zkpaths.NoNode { // it has never had a leader
			continue
		}
		isr := p.replicas // if the state is damaged
		if state, err := zkpaths.DecodePartitionState(p.TopicPartition, states[i].Data, 0); err == nil {
			isr = state.ISR
		}
		if j := slices.IndexFunc(isr, isEmpty); j >= 0 {
			return emptyLeaderError(ctx, z, isr[j], p.TopicPartition)
		}
	}
	return nil
}

func emptyLeaderError(ctx context.Context, z adminzk.Reader, id kafka.BrokerID, tp kafka.TopicPartition) error {
	// If the broker is still running, the mistake is more likely the id.
	if other, taken, _ := adminzk.Stat(ctx, z, zkpaths.BrokerPath(id)); taken {
		return errkind.Refused.Wrap(&brokers.ConflictError{Broker: id, Owner: other.EphemeralOwner})
	}
	return errkind.Refused.Errorf("broker %d keeps no records on disk, but is in the ISR of %s: as its leader it would make the other replicas delete theirs; "+
		"give --config with the log.dirs that broker %[1]d had, or take a new id or chroot; if no replica has records to keep, give --force (in Go, BrokersOptions.Force)",
		id, tp)
}

type assignedPartition struct {
	kafka.TopicPartition
	replicas []kafka.BrokerID
}

// sharedPartitions returns the partitions that have an empty replica, and another that may have records.
func sharedPartitions(ctx context.Context, z adminzk.Reader, isEmpty func(kafka.BrokerID) bool) ([]assignedPartition, error) {
	sandbox, err := isSandbox(ctx, z)
	if err != nil {
		return nil, err
	}
	// Outside a sandbox, an id of this process may belong to a stopped broker that has a disk.
	mayHaveRecords := func(id kafka.BrokerID) bool { return !sandbox || !isEmpty(id) }
	topics, err := adminzk.Children(ctx, z, zkpaths.BrokerTopics)
	if err != nil {
		return nil, err
	}
	slices.Sort(topics)
	nodes, err := readAll(ctx, z, slicesx.Map(topics, zkpaths.TopicPath))
	if err != nil {
		return nil, err
	}
	var shared []assignedPartition
	for i, node := range nodes {
		topic, _ := zkpaths.DecodeTopic(topics[i], node.Data) // no controller elects a leader for a damaged one
		for _, p := range topic.Partitions {
			if len(p.Replicas) > 1 && slices.ContainsFunc(p.Replicas, isEmpty) && slices.ContainsFunc(p.Replicas, mayHaveRecords) {
				shared = append(shared, assignedPartition{kafka.TopicPartition{Topic: topics[i], Partition: p.Partition}, p.Replicas})
			}
		}
	}
	return shared, nil
}

// readAll reads znodes that may be missing, but must not be unreadable.
func readAll(ctx context.Context, z adminzk.Reader, paths []string) ([]zkpaths.Node, error) {
	nodes, err := z.Read(ctx, slicesx.Map(paths, func(path string) zkpaths.Read { return zkpaths.Read{Op: zkpaths.GetData, Path: path} }))
	if err != nil {
		return nil, fmt.Errorf("read the partitions: %w", err)
	}
	for i, node := range nodes {
		if node.Code != zkpaths.OK && node.Code != zkpaths.NoNode {
			return nil, errkind.Refused.Errorf("%w, so a broker without a disk cannot tell whether it would erase other replicas; "+
				"log in to ZooKeeper as the other brokers do, or give --force (in Go, BrokersOptions.Force)", node.Error(paths[i]))
		}
	}
	return nodes, nil
}
