package brokerport

import (
	"github.com/zkcontroller/zkcontroller/kafka"
)

// knownLeaders implements requestfault.Leaders with a broker's metadata cache.
type knownLeaders struct{ *Port }

func (k knownLeaders) Leads(tp kafka.TopicPartition) bool {
	p := k.partitionOf(tp)
	return p != nil && p.Leader == k.node.ID()
}

func (k knownLeaders) Coordinates(topic, key string) bool {
	t := k.node.Metadata().Topic(topic)
	if t == nil || len(t.Partitions) == 0 {
		return false
	}
	return k.Leads(kafka.TopicPartition{Topic: topic, Partition: kafka.GroupPartition(key, int32(len(t.Partitions)))})
}
