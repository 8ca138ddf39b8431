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

const (
	uncleanElection = "unclean.leader.election.enable"
	messageFormat   = "message.format.version"
	minISR          = "min.insync.replicas"
)

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// settingsTally collects what the Result says about settings.
type settingsTally struct {
	// Names of topics, sorted.
	configured, unconfigured, compacted, unclean, redacted, tiered, untiered, reformatted, doubtful []string

	transactionMinISR int        // if it was guessed
	deferred          []Deferred // one for each topic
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
		if t.outgrewFormat(config) {
			config[messageFormat] = "0.11.0" // the first with leader epochs; the brokers' default could be older
			tally.reformatted = append(tally.reformatted, t.name)
		}
	case t.name == retention.RemoteMetadataTopic: // Kafka creates it with the settings that delete nothing
	case isInternal(t.name): // as Kafka creates them
		config = map[string]string{"segment.bytes": "104857600", "compression.type": "producer"}
		if t.name == kafka.TransactionTopic {
			// Kafka's default is 2 for three replicas. With fewer, transactions must survive a broker's failure.
			fewest, _ := t.replicaCounts()
			tally.transactionMinISR = max(1, min(2, fewest-1))
			config["compression.type"], config[minISR] = "uncompressed", humanize.Number(tally.transactionMinISR)
		}
	default:
		tally.unconfigured = append(tally.unconfigured, t.name)
		if slices.ContainsFunc(t.replicas(), func(r replica) bool { return r.Compacted }) {
			tally.compacted = append(tally.compacted, t.name)
		}
	}
	config[uncleanElection] = "false"
	if has(tally.tiered, t.name) {
		config[kafka.RemoteStorage] = "true"
	} else if retention.Tiered(config) {
		delete(config, kafka.RemoteStorage)
	}
	if inBackup && b.Settings.RestoreRetention {
		if len(b.doubts(t, retention.RulesOf(config, b.Backup.cluster))) > 0 {
			tally.doubtful = append(tally.doubtful, t.name)
		}
		return config
	}
	if inBackup {
		b.deferRetention(t, config)
	}
	return retention.Suspend(t.name, config)
}

// outgrewFormat reports whether config has a message format without leader epochs, although t has
// them. A broker would delete their checkpoint, and followers could then keep records that the leader lacks.
func (t *topic) outgrewFormat(config map[string]string) bool {
	format := strings.TrimSpace(config[messageFormat])
	return strings.HasPrefix(format, "0.") && !strings.HasPrefix(format, "0.11") &&
		slices.ContainsFunc(t.replicas(), func(r replica) bool { return r.LastEpoch >= 0 && len(r.Epochs) > 0 })
}

// accountSettings adds the sentences about topic settings, and the commands for later.
func (b *builder) accountSettings() {
	a, t := &b.result.Account, &b.settingsTally
	say(&a.Known, len(t.configured) > 0, "from the backup, the settings of %s", humanize.Counted(len(t.configured), "topic"))
	say(&a.Known, len(t.tiered) > 0, "tiered storage, which stays on for %s; the brokers need %s=true", topicList(t.tiered), zkmeta.TieredSystem)
	say(&a.Guessed, b.hasTracesOfTiering(), "that topics without a sign of tiered storage on the disks do not use it")
	say(&a.Guessed, len(t.reformatted) > 0, "%s=0.11.0 for %s, whose records have a newer format than the backup says", messageFormat, topicList(t.reformatted))
	say(&a.Guessed, t.transactionMinISR > 0, "%s=%d for %s; set it to the brokers' transaction.state.log.min.isr if that differs", minISR, t.transactionMinISR, kafka.TransactionTopic)
	say(&a.Guessed, len(t.unconfigured) > 0, "settings that delete nothing (cleanup.policy=delete, retention.ms=-1, retention.bytes=-1) for %s; disks fill up until you set them again",
		topicList(t.unconfigured))
	say(&a.Guessed, true, "%s=false for every topic, so that the first broker to start cannot have the others' records truncated", uncleanElection)
	say(&a.Lost, len(t.unconfigured) > 0, "the settings of %s, such as min.insync.replicas", humanize.Counted(len(t.unconfigured), "topic"))
	say(&a.Lost, len(t.redacted) > 0, "the secrets in the settings of %s, which the backup does not have", topicList(t.redacted))
	say(&a.Lost, len(t.compacted) > 0, "the compaction of %s; set cleanup.policy again", topicList(t.compacted))
	say(&a.Lost, len(t.unclean) > 0, "%s=true of %s; set it again once all replicas are in sync", uncleanElection, topicList(t.unclean))
	say(&a.Lost, len(t.untiered) > 0, "by --tiered-storage off, any records of %s that are only in tiered storage", topicList(t.untiered))

	b.result.Deferred = merged(t.deferred)
	say(&a.Warnings, len(t.deferred) > 0, "The backup's retention and cleanup policy of %s may be outdated, and are not installed. "+
		"Disks fill up until you run the commands that restore them.", humanize.Counted(len(t.deferred), "topic"))
	say(&a.Warnings, b.Settings.RestoreRetention && len(t.configured) > 0, "The backup's retention and cleanup policy are installed. "+
		"If they were changed since, the brokers delete records soon after they start.")
	say(&a.Warnings, len(t.doubtful) > 0, "THE DISKS CONTRADICT THESE SETTINGS for %s. \"recover check\" says how; to keep the records, build again without --restore-retention.", topicList(t.doubtful))
}
