package cluster

import (
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// InternalTopics returns the coordinators' topics as their first use would create them. In Kafka, that
// use fails while fewer brokers are up than the topics have replicas.
func (c *Cluster) InternalTopics() []ConfiguredTopic {
	settings := c.o.Brokers[0].Settings.ForBrokers(len(c.o.Brokers))
	topics := []events.NewTopic{settings.OffsetsTopic()}
	if c.o.Version.AtLeast(kafka.V0_11_0IV0) {
		topics = append(topics, settings.TransactionTopic())
	}
	return slicesx.Map(topics, func(t events.NewTopic) ConfiguredTopic {
		return ConfiguredTopic{Topic{t.Name, int(t.Partitions), int(t.ReplicationFactor)}, t.Configs}
	})
}

// spareBrokers returns what brokerport needs for InternalTopicsUseDownBrokers, or nil.
func (c *Cluster) spareBrokers() func() []kafka.Broker {
	if !c.o.InternalTopicsUseDownBrokers {
		return nil
	}
	return func() []kafka.Broker {
		return slicesx.Map(c.Members(), func(m brokernode.Member) kafka.Broker {
			return kafka.Broker{ID: m.ID, Rack: m.Rack, HasRack: m.Rack != ""}
		})
	}
}
