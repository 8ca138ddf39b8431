package recovery

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The values of LeftOut.By.
const (
	byIgnore     = "--ignore"
	byAnswer     = answerFlag
	byBackup     = "backup"
	byCompaction = "compaction"
	byStart      = "start offset"
)

// LeftOut is a folder that stays on its disk, but is not assigned.
type LeftOut struct {
	Candidate
	By string `json:"by"`
}

type leftOut struct {
	replica
	by        string
	otherLife bool // it is known to be of another topic of the same name
}

// without returns a copy of d in which some more replicas are left out.
func (d *Disks) without(out []leftOut) *Disks {
	rest := *d
	rest.leftOut = slices.Concat(d.leftOut, out)
	if len(out) > 0 {
		var all []replica
		for _, t := range d.topics {
			all = append(all, t.replicas()...)
		}
		rest.arrange(all)
	}
	return &rest
}

// arrange makes the topics of the replicas that are not left out. Those of a partition are in the order
// of their brokers.
func (d *Disks) arrange(replicas []replica) {
	d.isLeftOut, d.topics = map[string]bool{}, nil
	for _, r := range d.leftOut {
		d.isLeftOut[r.selector()] = true
	}
	kept := slicesx.Filter(replicas, func(r replica) bool { return len(d.leftOut) == 0 || !d.isLeftOut[r.selector()] })
	for _, group := range grouped(kept, func(r replica) string { return r.Topic }) {
		t := &topic{name: group[0].Topic, size: len(group), partitions: map[int32][]replica{}, perBroker: map[kafka.BrokerID]int{}}
		for _, r := range group {
			t.partitions[r.Partition] = append(t.partitions[r.Partition], r)
			t.perBroker[r.broker]++
		}
		d.topics = append(d.topics, t)
	}
	slices.SortFunc(d.topics, func(a, b *topic) int { return a.compareName(b.name) })
	for _, r := range d.leftOut {
		if t := d.topic(r.Topic); t != nil {
			t.leftOut = append(t.leftOut, r)
		}
	}
}

// accountLeftOut says which folders are not assigned, and why.
func (b *builder) accountLeftOut() {
	a, by := &b.result.Account, map[string][]replica{}
	b.result.LeftOut = []LeftOut{}
	for _, r := range slices.Concat(b.leftOut, b.tally.unfit) {
		by[r.by] = append(by[r.by], r.replica)
		b.result.LeftOut = append(b.result.LeftOut, LeftOut{candidates([]replica{r.replica}, b.Backup)[0], r.by})
	}
	for _, flag := range []string{byIgnore, byAnswer} {
		isKept := func(r replica) bool { return b.topic(r.Topic) != nil }
		replicas, topics := slicesx.Filter(by[flag], isKept), slices.DeleteFunc(by[flag], isKept)
		say(&a.Lost, len(replicas) > 0, "by %s, %s; move these folders out of the log directories before you assign their partitions there again, "+
			"as to restore the replication factor", flag, humanize.List(replicas))
		say(&a.Lost, len(topics) > 0, "by %s, %s; move these folders out of the log directories before a topic of the same name is created, "+
			"or their records can return", flag, humanize.List(topics))
	}
	if old := by[byBackup]; len(old) > 0 {
		topics := grouped(old, func(r replica) string { return r.Topic })
		say(&a.Known, true, "from the backup, that %s on %s had been given up: %s. Its last change (%s) is later than theirs, and it does not assign them. It has %s",
			humanize.Counted(len(old), "folder"), humanize.Brokers(brokerSet(old)), humanize.List(old), formatTime(b.Backup.cluster.Mtime),
			humanize.List(slicesx.Map(topics, func(of []replica) string { return b.Backup.describe(of[0].TopicPartition()) })))
		say(&a.Lost, true, "what only the %s that the backup leaves out may have; move them out of the log directories before you assign their partitions there again",
			humanize.Counted(len(old), "old folder"))
	}
	say(&a.Warnings, len(by[byCompaction]) > 0, "These replicas are left out, because they have missed a compaction and could bring back deleted keys and aborted records: %s. "+
		"Their leaders have all their committed records, but the partitions now have fewer replicas, perhaps fewer than min.insync.replicas. "+
		"Run the printed commands, which move these folders away before their brokers start, and then reassign the partitions.", humanize.List(by[byCompaction]))
	say(&a.Warnings, len(by[byStart]) > 0, "These replicas are left out, because they have deleted all their records, and later leaders went on with the earlier ones: %s. "+
		"If DeleteRecords was used there, it has not finished; repeat it. The partitions now have fewer replicas, perhaps fewer than min.insync.replicas. "+
		"Run the printed commands, which move these folders away before their brokers start, and then reassign the partitions.", humanize.List(by[byStart]))
}
