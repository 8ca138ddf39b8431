// Package retention makes the settings with which a recovered topic starts.
//
// A backup's settings may be outdated, and a broker applies them within a minute. So a recovered
// topic deletes nothing, and the backup's values become a command that the operator runs later.
package retention

import (
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The topic keys that decide which records a broker deletes.
const (
	Policy    = "cleanup.policy"
	Time      = "retention.ms"
	Size      = "retention.bytes"
	LocalTime = "local.retention.ms"
	LocalSize = "local.retention.bytes"
)

// RemoteMetadataTopic lists the segments in the remote tier, which are lost without its records.
const RemoteMetadataTopic = "__remote_log_metadata"

// Options has what the operator has said.
type Options struct {
	// RestoreRetention installs the backup's retention and cleanup policy, which may delete records.
	RestoreRetention bool
	// Tiered, unless it is nil, decides about tiered storage in place of the evidence.
	Tiered *bool
	// Connect has the flags with which printed commands reach the cluster.
	Connect []string
}

const unlimited = "-1"

// Suspend returns config with values that delete nothing. It sets each key, because the brokers'
// defaults could delete records too.
func Suspend(topic string, config map[string]string) map[string]string {
	safe := map[string]string{}
	maps.Copy(safe, config)
	if OfCoordinators(topic) {
		safe[Policy] = "compact" // their coordinators need only the last record of each key
		return safe
	}
	safe[Policy], safe[Time], safe[Size] = "delete", unlimited, unlimited
	if Tiered(config) { // otherwise these have no effect, and old releases refuse them
		safe[LocalTime], safe[LocalSize] = unlimited, unlimited
	}
	return safe
}

// OfCoordinators reports whether a topic holds the committed offsets or the transaction states.
func OfCoordinators(topic string) bool {
	return topic == kafka.OffsetsTopic || topic == kafka.TransactionTopic
}

// Tiered reports whether config turns tiered storage on.
func Tiered(config map[string]string) bool {
	on, _ := kafka.ParseBool(config[kafka.RemoteStorage])
	return on
}

// Flags returns the flags of "topics alter" that undo Suspend, or none if there is nothing to undo.
// They belong in one command, since Kafka checks the keys against each other.
func Flags(topic string, config map[string]string) (flags []string) {
	if topic == RemoteMetadataTopic || OfCoordinators(topic) { // retention must never delete their records
		return nil
	}
	safe := Suspend(topic, config)
	for _, key := range []string{Policy, Time, Size, LocalTime, LocalSize} {
		switch value, ok := config[key]; {
		case value == safe[key]:
		case ok:
			flags = append(flags, "--set", key+"="+value)
		default:
			flags = append(flags, "--unset", key)
		}
	}
	return flags
}

// Command returns the command line that applies flags to topics.
func Command(topics, flags []string) string {
	if slices.ContainsFunc(topics, func(name string) bool { return strings.HasPrefix(name, "-") }) {
		return report.Command(slices.Concat([]string{"topics", "alter"}, flags, []string{"--"}, topics)...)
	}
	return report.Command(slices.Concat([]string{"topics", "alter"}, topics, flags)...)
}
