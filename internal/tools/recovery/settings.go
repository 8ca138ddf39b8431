package recovery

import (
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const uncleanElection = "unclean.leader.election.enable"

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// settings returns a topic's configuration (rules 1 and 3). It names each key that could delete
// records, because the brokers' defaults are unknown.
func (b *builder) settings(t *topic, old *zkmeta.Topic) map[string]string {
	config := map[string]string{}
	switch {
	case old != nil && old.Config.Status == zkmeta.Present:
		saved, whole := b.Backup.config(zkpaths.TopicConfigPath(t.name))
		maps.Copy(config, saved)
		if !whole {
			b.tally.redacted = append(b.tally.redacted, t.name)
		}
		// The throttles of a reassignment that no longer exists would slow down catching up.
		delete(config, "leader.replication.throttled.replicas")
		delete(config, "follower.replication.throttled.replicas")
		b.tally.configured = append(b.tally.configured, t.name)
		if isTrue(config[uncleanElection]) {
			b.tally.unclean = append(b.tally.unclean, t.name)
		}
	case isInternal(t.name): // as Kafka creates them
		config = map[string]string{"cleanup.policy": "compact", "segment.bytes": "104857600", "compression.type": "producer"}
		if t.name == kafka.TransactionTopic {
			config["compression.type"] = "uncompressed"
		}
	default:
		config = map[string]string{"cleanup.policy": "delete", "retention.ms": "-1", "retention.bytes": "-1"}
		b.tally.unconfigured = append(b.tally.unconfigured, t.name)
		if slices.ContainsFunc(t.replicas(), func(r replica) bool { return r.Compacted }) {
			b.tally.compacted = append(b.tally.compacted, t.name)
		}
	}
	config[uncleanElection] = "false"
	return config
}
