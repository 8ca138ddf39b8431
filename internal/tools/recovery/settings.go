package recovery

import (
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const uncleanElection = "unclean.leader.election.enable"

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// SettingsOptions has the operator's decisions about topic settings.
type SettingsOptions struct {
	// RestoreRetention installs the backup's retention and cleanup policy, which may delete records.
	RestoreRetention bool
}

// settingsTally has the names of the topics that the Account mentions for their settings.
type settingsTally struct {
	configured, unconfigured, compacted, unclean, redacted []string
}

// settings returns a topic's configuration (rules 1 and 3).
func (b *builder) settings(t *topic, old *zkmeta.Topic) map[string]string {
	config, tally := map[string]string{}, &b.settingsTally
	inBackup := old != nil && old.Config.Status == zkmeta.Present
	switch {
	case inBackup:
		saved, whole := b.Backup.config(zkpaths.TopicConfigPath(t.name))
		maps.Copy(config, saved)
		if !whole {
			tally.redacted = append(tally.redacted, t.name)
		}
		// The throttles of a reassignment that no longer exists would slow down catching up.
		delete(config, "leader.replication.throttled.replicas")
		delete(config, "follower.replication.throttled.replicas")
		tally.configured = append(tally.configured, t.name)
		if isTrue(config[uncleanElection]) {
			tally.unclean = append(tally.unclean, t.name)
		}
	case isInternal(t.name): // as Kafka creates them
		config = map[string]string{"segment.bytes": "104857600", "compression.type": "producer"}
		if t.name == kafka.TransactionTopic {
			config["compression.type"] = "uncompressed"
		}
	default:
		tally.unconfigured = append(tally.unconfigured, t.name)
		if slices.ContainsFunc(t.replicas(), func(r replica) bool { return r.Compacted }) {
			tally.compacted = append(tally.compacted, t.name)
		}
	}
	config[uncleanElection] = "false"
	if inBackup && b.RestoreRetention {
		return config
	}
	return retention.Suspend(t.name, config)
}

// accountSettings adds the sentences about topic settings.
func (b *builder) accountSettings() {
	a, t := &b.result.Account, &b.settingsTally
	say(&a.Known, len(t.configured) > 0, "from the backup, the settings of %s", humanize.Counted(len(t.configured), "topic"))
	say(&a.Guessed, len(t.unconfigured) > 0, "settings that delete nothing (cleanup.policy=delete, retention.ms=-1, retention.bytes=-1) for %s; disks fill up until you set them again",
		topicList(t.unconfigured))
	say(&a.Guessed, true, "%s=false for every topic, so that the first broker to start cannot have the others' records truncated", uncleanElection)
	say(&a.Lost, len(t.unconfigured) > 0, "the settings of %s, such as min.insync.replicas", humanize.Counted(len(t.unconfigured), "topic"))
	say(&a.Lost, len(t.redacted) > 0, "the secrets in the settings of %s, which the backup does not have", topicList(t.redacted))
	say(&a.Lost, len(t.compacted) > 0, "the compaction of %s; set cleanup.policy again", topicList(t.compacted))
	say(&a.Lost, len(t.unclean) > 0, "%s=true of %s; set it again once all replicas are in sync", uncleanElection, topicList(t.unclean))
}
