package brokermeta

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// OfflineReplicas returns the assigned replicas that are in failed log directories, by broker.
// Such a directory lists nothing, so they are those that the broker's other directories lack.
// The offline replicas of Metadata alone prove nothing, since they include those of a broker
// that shuts down or lacks the listener.
func (c *Cluster) OfflineReplicas(zk *zkmeta.Cluster) map[kafka.BrokerID]map[kafka.TopicPartition]bool {
	if c == nil {
		return nil
	}
	offline := map[kafka.BrokerID]map[kafka.TopicPartition]bool{}
	suspect := func(id kafka.BrokerID, tp kafka.TopicPartition) {
		if p, b := zk.Partition(tp), c.Broker(id); p == nil || b == nil || !b.LogDirs.Known || !slices.Contains(p.Replicas, id) {
			return
		}
		if offline[id] == nil {
			offline[id] = map[kafka.TopicPartition]bool{}
		}
		offline[id][tp] = true
	}
	for _, t := range c.Topics.Value {
		for _, p := range t.Partitions {
			for _, id := range p.Offline {
				suspect(id, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	for _, b := range c.Brokers {
		if b.FailedLogDirs() != nil { // Metadata lacks the topics that are being deleted
			for _, t := range zk.Topics {
				for _, p := range t.Partitions {
					suspect(b.ID, kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
				}
			}
		}
		for _, dir := range b.LogDirs.Value {
			for _, r := range dir.Replicas {
				if !r.Future {
					delete(offline[b.ID], r.TopicPartition)
				}
			}
		}
	}
	maps.DeleteFunc(offline, func(_ kafka.BrokerID, replicas map[kafka.TopicPartition]bool) bool { return len(replicas) == 0 })
	return offline
}
