package recovery

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A backup is evidence about the folders that were last written before it. A folder that it does not
// assign had then been given up, and every record that was still owed is on another replica. About a
// later folder it says nothing.

// isNewerThan reports whether the backup's last change came after the last write to r. That must hold by
// the clocks of both the broker and the producer, since one wrong clock must not cost a replica.
func (b *Backup) isNewerThan(r replica) bool {
	return b != nil && r.Modified > 0 && max(r.Modified, r.lastWrite()) < b.cluster.Mtime
}

// taken returns the latest time at which the backup is known to have been true, or 0. A deletion leaves no
// time in the znodes. Unlike isNewerThan, this only ever raises a question.
func (b *Backup) taken() int64 {
	if b == nil {
		return 0
	}
	return max(b.cluster.Mtime, b.header.Taken.UnixMilli(), 0)
}

// namesake returns the backup's topic of a name, whatever its id, or nil.
func (b *Backup) namesake(name string) *zkmeta.Topic {
	if b == nil {
		return nil
	}
	if old := b.cluster.Topic(name); old != nil && old.Status == zkmeta.Present {
		return old
	}
	return nil
}

// topicID returns "" if the backup lacks the topic or its id.
func (b *Backup) topicID(name string) string {
	if old := b.namesake(name); old != nil && !old.Payload.ID.IsZero() {
		return old.Payload.ID.String()
	}
	return ""
}

// replicas returns those of a partition, or nil.
func (b *Backup) replicas(tp kafka.TopicPartition) []kafka.BrokerID {
	if b.namesake(tp.Topic) == nil {
		return nil
	}
	if p := b.cluster.Partition(tp); p != nil {
		return p.Replicas
	}
	return nil
}

func (b *Backup) assigns(r replica) bool {
	return slices.Contains(b.replicas(r.TopicPartition()), r.broker)
}

// hasOtherID reports whether r is known to be of another topic than the backup's of that name.
func (b *Backup) hasOtherID(r replica) bool {
	id := b.topicID(r.Topic)
	return id != "" && r.TopicID != "" && r.TopicID != id
}

// isSameTopic reports whether t is the backup's topic of its name, and not one that was created again since.
func (b *Backup) isSameTopic(t *topic) bool {
	if b.topic(t) == nil {
		return false
	}
	hasID := b.topicID(t.name) != "" && len(t.ids()) > 0
	return hasID || isInternal(t.name) || slices.ContainsFunc(t.replicas(), func(r replica) bool {
		began := 0 < r.FirstTime && r.FirstTime <= b.taken() || 0 < r.Modified && r.Modified <= b.taken()
		return began && b.assigns(r)
	})
}

// withoutSuperseded leaves out the folders that the backup shows to be old, where others have taken their place.
func (d *Disks) withoutSuperseded(b *Backup) *Disks {
	var out []leftOut
	for _, t := range d.topics {
		if b.namesake(t.name) != nil {
			out = append(out, t.superseded(b)...)
		}
	}
	return d.without(out)
}

func (t *topic) superseded(b *Backup) (out []leftOut) {
	isOld := func(r replica) bool { return b.isNewerThan(r) && !b.assigns(r) }
	isCurrent := func(r replica) bool { return !isOld(r) && !b.hasOtherID(r) }
	if !slices.ContainsFunc(t.replicas(), isCurrent) {
		return nil
	}
	for _, n := range t.numbers() {
		assigned := b.replicas(kafka.TopicPartition{Topic: t.name, Partition: n})
		current := slicesx.Filter(t.partitions[n], isCurrent)
		able := leaders(slicesx.Filter(current, func(r replica) bool { return !r.isDamaged() }))
		complete := len(kafka.Without(assigned, brokersOf(current))) == 0
		for _, r := range slicesx.Filter(t.partitions[n], isOld) {
			hasSameID := r.TopicID != "" && r.TopicID == b.topicID(t.name)
			switch {
			case b.hasOtherID(r), assigned == nil && !hasSameID: // the number of partitions never falls
				out = append(out, leftOut{r, byBackup, true})
			case len(able) > 0 && compare(able[0], r).replaces(complete):
				out = append(out, leftOut{r, byBackup, false})
			}
		}
	}
	return out
}

// replaces reports whether the leader has all that the follower could add, or is a log that began again
// after the follower's last write. An empty leader shows that only if no assigned replica is missing.
func (c comparison) replaces(complete bool) bool {
	l, f := c.leader, c.follower
	beganAgain := c.commonEnd() <= f.Start && l.Modified > f.written() && (l.End > 0 || complete)
	return c.doubt() == "" || beganAgain
}

// evidence says what the backup has about the first partition of some replicas of one topic.
func (b *Backup) evidence(replicas []replica) []string {
	if b == nil {
		return nil
	}
	older := slicesx.Filter(replicas, b.isNewerThan)
	age := "is not known to be newer than these folders, and decides nothing"
	if len(older) > 0 {
		age = fmt.Sprintf("is newer than %s on %s", humanize.Counted(len(older), "folder"), humanize.Brokers(brokerSet(older)))
	}
	return []string{fmt.Sprintf("The backup %s. It has %s.", age, b.describe(replicas[0].TopicPartition()))}
}

// describe returns the backup's id and count of a topic, and its assignment of a partition.
func (b *Backup) describe(tp kafka.TopicPartition) string {
	old := b.namesake(tp.Topic)
	if old == nil {
		return "no topic " + tp.Topic
	}
	var facts []string
	say(&facts, !old.Payload.ID.IsZero(), "the id %s", old.Payload.ID)
	say(&facts, true, "%s", humanize.Counted(len(old.Partitions), "partition"))
	say(&facts, b.replicas(tp) != nil, "%s on %s", tp, humanize.BrokerList(b.replicas(tp)))
	return "topic " + tp.Topic + " with " + humanize.Series(facts)
}
