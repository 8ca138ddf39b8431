package brokers

import (
	"github.com/zkcontroller/zkcontroller/internal/rules/consumergroup"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// knownTopics shows a broker's metadata to the groups of the consumer protocol.
type knownTopics struct{ cache *MetadataCache }

func (k knownTopics) Named(name string) (consumergroup.Topic, bool) {
	return assignable(k.cache.Topic(name))
}

func (k knownTopics) WithID(id kafka.TopicID) (consumergroup.Topic, bool) {
	return assignable(k.cache.TopicByID(id))
}

func (k knownTopics) All() (all []consumergroup.Topic) {
	for _, t := range k.cache.Topics() {
		if topic, ok := assignable(t); ok {
			all = append(all, topic)
		}
	}
	return all
}

func (k knownTopics) Revision() int64 { return 1 + k.cache.updates.Load() }

// assignable returns false for a topic that is missing, or that has no id by which an assignment could name it.
func assignable(t *TopicMetadata) (consumergroup.Topic, bool) {
	if t == nil || t.ID.IsZero() {
		return consumergroup.Topic{}, false
	}
	return consumergroup.Topic{Name: t.Name, ID: t.ID, Partitions: int32(len(t.Partitions))}, true
}
