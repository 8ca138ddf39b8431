// Package internaltopic has the checks that protect the topics of Kafka's coordinators. The topics and zk commands,
// the dashboard and the rehearsal all call them, so a change gets the same verdict from each.
package internaltopic

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Is reports whether Kafka itself owns the topic.
func Is(topic string) bool { return retention.OfCoordinators(topic) }

// What a change does to an internal topic.
const (
	DeletionHarm  = "the committed offsets or transaction states in it would be lost"
	GrowthHarm    = "with more partitions, restarted brokers would look for offsets or transactions in the wrong ones"
	RetentionHarm = "unless its cleanup.policy is compact, retention deletes committed offsets or transaction states that are still needed"
)

// Protect refuses a change that does the given harm to an internal topic.
func Protect(topic, harm string) error {
	if Is(topic) {
		return errkind.Refused.Errorf("%s is one of Kafka's internal topics: %s", topic, harm)
	}
	return nil
}

// ProtectRecords refuses new settings that let retention delete more of an internal topic.
func ProtectRecords(topic string, before, after map[string]string) error {
	if retention.DeletesMore(before, after) {
		return Protect(topic, RetentionHarm)
	}
	return nil
}

// ProtectNew refuses to create an internal topic that is not compacted by its own settings, as Kafka creates it.
func ProtectNew(topic string, config map[string]string) error {
	if slices.Equal(slices.Compact(kafka.TopicConfig{}.Items(config[retention.Policy])), []string{"compact"}) {
		return nil
	}
	return Protect(topic, RetentionHarm)
}

// PartitionsKey returns the brokers' key for the number of partitions of an internal topic.
func PartitionsKey(topic string) string {
	if topic == kafka.TransactionTopic {
		return "transaction.state.log.num.partitions"
	}
	return "offsets.topic.num.partitions"
}

// LeastConfig returns what a configuration znode must keep when all its other settings are dropped.
func LeastConfig(path string) map[string]string {
	if topic, ofTopic := strings.CutPrefix(path, zkpaths.ConfigTopics+"/"); ofTopic && Is(topic) {
		return map[string]string{retention.Policy: "compact"}
	}
	return nil
}
