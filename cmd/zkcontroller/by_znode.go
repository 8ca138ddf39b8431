package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/topicplan"
	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// byZnode is the clusterAdmin that reads and writes znodes (spec/controller.md §7.18).
type byZnode struct {
	z       znodes.Store
	version kafka.ProtocolVersion
	random  func(n int) int

	defaultPartitions  int
	defaultReplication int
}

func (a byZnode) checkWritable(ctx context.Context) error {
	return znodes.Guard{Store: a.z}.Check(ctx)
}

func (a byZnode) validating() clusterAdmin {
	a.z = znodes.DryRun{Store: a.z}
	return a
}

func (a byZnode) brokers(ctx context.Context) ([]reassign.BrokerRack, error) {
	brokers, _, err := znodes.Brokers(ctx, a.z)
	return topicplan.Racks(brokers), err
}

func (a byZnode) list(ctx context.Context) ([]topicView, error) {
	names, err := znodes.Children(ctx, a.z, zkpaths.BrokerTopics)
	if err != nil {
		return nil, err
	}
	marks, err := znodes.Children(ctx, a.z, zkpaths.DeleteTopics)
	if err != nil {
		return nil, err
	}
	slices.Sort(marks)
	var topics []topicView
	for _, name := range names {
		_, marked := slices.BinarySearch(marks, name)
		topics = append(topics, topicView{Name: name, Deleting: marked})
	}
	return topics, nil
}

func (a byZnode) describe(ctx context.Context, names []string, all bool) ([]topicView, error) {
	topics, err := readTopics(ctx, a.z, names, all)
	if err != nil {
		return nil, err
	}
	return topics, readLeadership(ctx, a.z, topics)
}

// addDetails has nothing to add: describe reads them with the topics.
func (byZnode) addDetails(context.Context, []topicView) error { return nil }

// createOnly creates a znode and reports whether it already existed.
func createOnly(ctx context.Context, z znodes.Store, path string, data []byte) (existed bool, err error) {
	out, err := z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: path, Data: data}})
	switch {
	case err != nil:
		return false, fmt.Errorf("create %s: %w", path, err)
	case out[0].Code == zkpaths.NodeExists:
		return true, nil
	case out[0].Code == zkpaths.NoNode:
		return false, fmt.Errorf("create %s: its parent is missing; no broker or controller has prepared this ZooKeeper yet, start one", path)
	}
	if err := out[0].Error(path); err != nil {
		return false, fmt.Errorf("create: %w", err)
	}
	return false, nil
}

// readTopics returns the named topics, or all, without leaders and ISRs. Missing topics are
// omitted, and unreadable ones have Error set.
func readTopics(ctx context.Context, z znodes.Store, names []string, all bool) ([]topicView, error) {
	if all {
		var err error
		if names, err = znodes.Children(ctx, z, zkpaths.BrokerTopics); err != nil {
			return nil, err
		}
	}
	reads := make([]zkpaths.Read, 0, 3*len(names))
	for _, name := range names {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.TopicPath(name)},
			zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.TopicConfigPath(name)},
			zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.DeleteTopicPath(name)})
	}
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return nil, fmt.Errorf("read the topics: %w", err)
	}
	var topics []topicView
	for i, name := range names {
		node, configNode, mark := nodes[3*i], nodes[3*i+1], nodes[3*i+2]
		if node.Code == zkpaths.NoNode {
			continue
		}
		t := topicView{Name: name, Deleting: mark.Code == zkpaths.OK, version: node.Stat.Version, Partitions: []partitionView{}}
		err := node.Error(zkpaths.TopicPath(name))
		if err == nil {
			t.payload, err = zkpaths.DecodeTopic(name, node.Data)
		}
		if err == nil && configNode.Code == zkpaths.OK {
			t.Config, err = zkpaths.DecodeConfig(zkpaths.TopicConfigPath(name), configNode.Data)
		}
		if err != nil {
			t.Error = err.Error()
		}
		if !t.payload.ID.IsZero() {
			t.ID = t.payload.ID.String()
		}
		for _, p := range t.payload.Partitions {
			t.Partitions = append(t.Partitions, partitionView{Partition: p.Partition, Leader: kafka.NoLeader, Replicas: p.Replicas,
				Adding: p.Adding, Removing: p.Removing, ISR: []kafka.BrokerID{}, Epoch: kafka.NoEpoch})
		}
		topics = append(topics, t)
	}
	return topics, nil
}

func readLeadership(ctx context.Context, z znodes.Store, topics []topicView) error {
	var reads []zkpaths.Read
	var into []*partitionView
	var tps []kafka.TopicPartition
	for i := range topics {
		for j := range topics[i].Partitions {
			p := &topics[i].Partitions[j]
			tp := kafka.TopicPartition{Topic: topics[i].Name, Partition: p.Partition}
			reads = append(reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.PartitionStatePath(tp)})
			into, tps = append(into, p), append(tps, tp)
		}
	}
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return fmt.Errorf("read the partition states: %w", err)
	}
	for i, n := range nodes {
		if n.Code == zkpaths.NoNode {
			continue // it has never had a leader
		}
		l, err := zkpaths.DecodePartitionState(tps[i], n.Data, n.Stat.Version)
		if e := n.Error(reads[i].Path); e != nil {
			err = e
		}
		if err != nil {
			into[i].Error = err.Error()
			continue
		}
		into[i].Leader, into[i].Epoch, into[i].ISR = l.Leader, l.LeaderEpoch, l.ISR
	}
	return nil
}
