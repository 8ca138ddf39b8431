package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// conflict is a topic or a partition whose replicas cannot all be kept.
type conflict struct {
	topic    *topic
	replicas []replica
	sides    []side // the last written first
	ofTopic  bool   // each side is another topic of this name
	cause    string // if ofTopic
}

// side is one way to settle a conflict.
type side struct {
	kept, losers []replica
	price        Price
	doubt        string // a sentence about the first loser
}

// conflicts returns the reasons why some replicas cannot be compared with the others, and the topics
// that have none.
func (d *Disks) conflicts(b *Backup) (all []Obstacle, clear []*topic) {
	var found []conflict
	var damaged [][]replica
	for _, t := range d.topics {
		if t.name == logscan.MetadataTopic {
			all = append(all, Obstacle{Cause: "the brokers have a copy of KRaft's metadata log, so a migration to KRaft had begun", Choices: []Choice{
				{When: "if it was under way, the KRaft controllers have the metadata, and these znodes would contradict them: do not rebuild"},
				{When: "if it was rolled back", Flags: ignoreFlags(logscan.MetadataTopic)}}})
		} else if c, ok := t.leftovers(); ok {
			found = append(found, c)
		} else if partitions := t.damaged(); len(partitions) > 0 {
			damaged = append(damaged, partitions...)
		} else if disagreements := t.disagreements(); len(disagreements) > 0 {
			found = append(found, disagreements...)
		} else {
			clear = append(clear, t)
		}
	}
	for _, group := range grouped(found, conflict.key) {
		all = append(all, d.conflictObstacle(group, b))
	}
	return slices.Concat(all, d.damageObstacles(damaged), d.unknowns()), clear
}

// key is equal for conflicts that probably have one cause: the same brokers have the earlier sides. Those
// with a harmless answer are kept apart from the others, so that it can be recommended.
func (c conflict) key() string {
	earlier := slicesx.Map(c.sides[:len(c.sides)-1], func(s side) []kafka.BrokerID { return brokerSet(s.losers) })
	return fmt.Sprint(earlier, harmless(slicesx.Map(c.sides, func(s side) Price { return s.price })))
}

func brokerSet(replicas []replica) []kafka.BrokerID { return slicesx.SortedSet(brokersOf(replicas)) }

// written returns the time of the last write, by the broker's clock if the scan has that.
func (r replica) written() int64 {
	if r.isEmpty() && r.End > 0 { // retention has made its segment
		return r.lastWrite()
	}
	return cmp.Or(r.Modified, r.lastWrite())
}

func lastWritten(replicas []replica) (last int64) {
	for _, r := range replicas {
		last = max(last, r.written())
	}
	return last
}

// conflictObstacle asks about conflicts with the same key.
func (d *Disks) conflictObstacle(group []conflict, b *Backup) Obstacle {
	first := group[0]
	var replicas []replica
	var recreated []string
	var split []kafka.TopicPartition
	sides := make([]side, len(first.sides))
	for _, c := range group {
		replicas = append(replicas, c.replicas...)
		if c.ofTopic {
			recreated = append(recreated, c.topic.name)
		} else {
			split = append(split, c.replicas[0].TopicPartition())
		}
		for i, s := range c.sides {
			sides[i] = side{kept: append(sides[i].kept, s.kept...), losers: append(sides[i].losers, s.losers...), price: sides[i].price.plus(s.price)}
		}
	}
	const again = "probably deleted and created again while a broker kept old folders, or created again after ZooKeeper's data was lost"
	var causes []string
	say(&causes, len(recreated) == 1, "topic %s %s, so it was %s", humanize.List(recreated), group[max(0, slices.IndexFunc(group, func(c conflict) bool { return c.ofTopic }))].cause, again)
	say(&causes, len(recreated) > 1, "%s were %s", topicList(recreated), again)
	say(&causes, len(split) > 0, "the disks do not agree on the newest replica of %s", humanize.List(split))
	o := Obstacle{Cause: causes[0], Candidates: candidates(replicas, b)}
	if len(causes) > 1 {
		o.Cause += "; and " + causes[1]
	}
	if len(group) > 1 {
		old := sides[0].losers
		o.Cause = fmt.Sprintf("%s on %s, written earlier, contradict the others: %s", humanize.Counted(len(old), "folder"), humanize.Brokers(brokerSet(old)), o.Cause)
	}
	for _, s := range first.sides {
		say(&o.Evidence, s.doubt != "", "%s", s.doubt)
	}
	o.Evidence = append(o.Evidence, b.evidence(first.replicas)...)
	for _, s := range sides {
		when := fmt.Sprintf("to leave out %s on %s, and keep %d on %s", humanize.Counted(len(s.losers), "folder"), humanize.Brokers(brokerSet(s.losers)), len(s.kept), humanize.Brokers(brokerSet(s.kept)))
		if last := lastWritten(s.kept); last > 0 {
			when += ", last written " + formatTime(last)
		}
		o.Choices = append(o.Choices, d.choice(when, effect{leaveOut: s.losers}, &s.price))
	}
	o.Choices = slices.Concat(rescanChoice(replicas, logscan.RevisionChecksums), rank(o.Choices))
	return o
}

// rescanChoice returns a choice if some of the replicas were scanned before a revision of the format.
func rescanChoice(replicas []replica, revision int) []Choice {
	if slices.ContainsFunc(replicas, func(r replica) bool { return r.scan.Revision < revision }) {
		return []Choice{{When: "scan these brokers again with this release, which reads more evidence"}}
	}
	return nil
}
