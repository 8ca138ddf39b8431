package brokermeta

import (
	"hash/maphash"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// markAsAssigned sets Broker.AsAssigned. It compares sums of 64-bit hashes, because looking up each
// replica of a large cluster costs more than asking for it.
func (c *Cluster) markAsAssigned(zk *zkmeta.Cluster) {
	seed, assigned := maphash.MakeSeed(), map[kafka.BrokerID]uint64{}
	for i := range zk.Topics {
		t := &zk.Topics[i]
		for j := range t.Partitions {
			hash := maphash.Comparable(seed, kafka.TopicPartition{Topic: t.Name, Partition: t.Partitions[j].Partition})
			for _, id := range t.Partitions[j].Replicas {
				assigned[id] += hash
			}
		}
	}
	for i := range c.Brokers {
		b := &c.Brokers[i]
		var held uint64
		for _, r := range b.Replicas() {
			held += maphash.Comparable(seed, r.TopicPartition)
		}
		b.AsAssigned = b.LogDirs.Known && held == assigned[b.ID]
	}
}

// needsTopics reports whether parts asks for the topics, given the other answers.
func (c *Cluster) needsTopics(parts Parts) bool {
	deviates := func(b Broker) bool { return !b.AsAssigned }
	needed := parts&TopicsIfNeeded != 0 && slices.ContainsFunc(c.Brokers, deviates)
	return parts&Topics != 0 || needed
}
