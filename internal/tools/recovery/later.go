package recovery

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Deferred is a command that gives topics the backup's retention and cleanup policy.
type Deferred struct {
	Topics  []string `json:"topics"`
	Command string   `json:"command"`
	Effect  string   `json:"effect"` // what the brokers then delete
	// Doubts says how the disks contradict these settings.
	Doubts []string `json:"doubts,omitempty"`

	flags []string
}

// maxNames limits the bytes of topic names in one command. A terminal cuts a pasted line at 4,096.
const maxNames = 2000

// deferRetention notes the command that undoes retention.Suspend for t.
func (b *builder) deferRetention(t *topic, config map[string]string) {
	flags := retention.Flags(t.name, config)
	if len(flags) == 0 {
		return
	}
	rules := retention.RulesOf(config, b.Backup.cluster)
	effect := "This deletes " + rules.String() + "." + t.expiring(rules, b.now)
	if retention.Tiered(config) {
		effect += " The scans do not show the records in tiered storage."
	}
	b.settingsTally.deferred = append(b.settingsTally.deferred, Deferred{Topics: []string{t.name}, Effect: effect, Doubts: b.doubts(t, rules),
		flags: slices.Concat(flags, b.Settings.Connect)})
}

// doubts is topic.doubts for a topic of the backup, whose tiered storage has been decided.
func (b *builder) doubts(t *topic, rules retention.Rules) []string {
	signs := t.doubts(rules, b.now)
	say(&signs, has(b.settingsTally.tiered, t.name) && !retention.Tiered(b.Backup.topic(t).Config.Payload), "it has tiered storage, which the backup does not know of")
	return signs
}

// merged joins the commands that differ only in their topics, and puts the doubtful ones last.
func merged(single []Deferred) []Deferred {
	type group struct{ index, size int }
	all, doubtful, open := []Deferred{}, []Deferred{}, map[string]group{}
	for _, d := range single {
		if len(d.Doubts) > 0 {
			doubtful = append(doubtful, d)
			continue
		}
		key, size := fmt.Sprintf("%q %s", d.flags, d.Effect), len(d.Topics[0])+1
		if g, ok := open[key]; ok && g.size+size <= maxNames {
			all[g.index].Topics = append(all[g.index].Topics, d.Topics[0])
			open[key] = group{g.index, g.size + size}
		} else {
			open[key] = group{len(all), size}
			all = append(all, d)
		}
	}
	all = append(all, doubtful...)
	for i, d := range all {
		all[i].Command = retention.Command(d.Topics, d.flags)
	}
	return all
}

// olderThan reports whether a timestamp is known and more than limit before now. A negative limit is none.
func olderThan(timestamp, limit, now int64) bool {
	return timestamp > 0 && limit >= 0 && now-timestamp > limit
}

// where returns the partitions in which a replica with records matches.
func (t *topic) where(matches func(replica) bool) (found []kafka.TopicPartition) {
	for _, n := range t.numbers() {
		if slices.ContainsFunc(t.partitions[n], func(r replica) bool { return r.Start < r.End && matches(r) }) {
			found = append(found, kafka.TopicPartition{Topic: t.name, Partition: n})
		}
	}
	return found
}

// expiring says, in sentences that each begin with a space, which of t's records are already beyond
// the limits. A scan has only the times of a log's first and last batch.
func (t *topic) expiring(rules retention.Rules, now int64) string {
	var text []string
	whole := t.where(func(r replica) bool {
		return olderThan(r.LastTime, rules.Millis, now) && olderThan(r.FirstTime, rules.Millis, now)
	})
	part := t.where(func(r replica) bool {
		return olderThan(r.LastTime, rules.Millis, now) != olderThan(r.FirstTime, rules.Millis, now)
	})
	large := t.where(func(r replica) bool { return rules.Bytes >= 0 && r.Bytes > rules.Bytes })
	var offsets, excess int64
	for _, tp := range whole {
		longest := slices.MaxFunc(t.partitions[tp.Partition], func(a, b replica) int { return cmp.Compare(a.End-a.Start, b.End-b.Start) })
		offsets += longest.End - longest.Start
	}
	for _, tp := range large {
		excess += slices.MaxFunc(t.partitions[tp.Partition], func(a, b replica) int { return cmp.Compare(a.Bytes, b.Bytes) }).Bytes - rules.Bytes
	}
	say(&text, len(whole) > 0, " Probably ALL records of %s (up to %d) are that old.", humanize.List(whole), offsets)
	say(&text, len(part) > 0, " Some records of %s are that old.", humanize.List(part))
	say(&text, len(large) > 0, " The excess in %s is %s.", humanize.List(large), humanize.Bytes(excess))
	return strings.Join(text, "")
}

// doubts returns the signs that the brokers last ran t under other rules. None is proof, and their
// absence is none either.
func (t *topic) doubts(rules retention.Rules, now int64) (signs []string) {
	compacted := t.where(func(r replica) bool { return r.Compacted })
	say(&signs, !rules.Compact && len(compacted) > 0, "it has been compacted, but the backup does not compact it")
	// The cleaner leaves the active segment alone, and does not move the start of a log.
	closed := t.where(func(r replica) bool {
		return r.Bytes > rules.SegmentBytes || r.FirstTime > 0 && r.LastTime-r.FirstTime > rules.SegmentMillis
	})
	say(&signs, rules.Compact && len(compacted) == 0 && len(closed) > 0, "the backup compacts it, but it has more than one segment and no sign of compaction")
	cut := t.where(func(r replica) bool { return r.Start > 0 })
	say(&signs, rules.Compact && rules.Millis < 0 && rules.Bytes < 0 && len(compacted) == 0 && len(cut) > 0, "the backup only compacts it, but its oldest records have been deleted")
	expired := t.where(func(r replica) bool {
		return olderThan(r.LastTime, rules.Millis, now) || olderThan(r.FirstTime, rules.Millis, now-min(rules.SegmentMillis, now))
	})
	say(&signs, len(expired) > 0, "it still has records older than the backup's retention of %s", retention.Age(rules.Millis))
	large := t.where(func(r replica) bool { return rules.Bytes >= 0 && r.Bytes-rules.SegmentBytes > rules.Bytes })
	say(&signs, len(large) > 0, "it is larger than the backup's limit of %s for a partition", humanize.Bytes(rules.Bytes))
	return signs
}

// contradictions returns a sentence for each topic whose disks contradict the backup's settings.
func (d *Disks) contradictions(b *Backup) (all []string) {
	now, tiering := time.Now().UnixMilli(), d.tiering(b)
	for _, t := range d.topics {
		old := b.topic(t)
		if old == nil || old.Config.Status != zkmeta.Present {
			continue
		}
		config := old.Config.Payload
		rules := retention.RulesOf(config, b.cluster)
		signs := t.doubts(rules, now)
		say(&all, len(signs) > 0, "the settings of topic %s may be outdated: %s. They delete %s", t.name, strings.Join(signs, "; "), rules)
		say(&all, !retention.Tiered(config) && (has(tiering.atRisk, t.name) || has(tiering.topics(nil), t.name)),
			"topic %s has signs of tiered storage, which the backup turns off; records that are only in the remote tier would be lost", t.name)
		say(&all, t.outgrewFormat(config), "topic %s has leader epochs, which the backup's %s would have the brokers discard", t.name, messageFormat)
	}
	return all
}

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}
