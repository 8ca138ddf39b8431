package recovery

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Account says, in sentences, where a rebuilt cluster's znodes come from.
type Account struct {
	Known    []string `json:"known"`
	Guessed  []string `json:"guessed"`
	Lost     []string `json:"lost"`
	Warnings []string `json:"warnings"` // to act on before the brokers start
}

// tally collects what the Account reports.
type tally struct {
	replicas, reordered, withoutID      int
	behind                              []replica
	unproved, compacted, hindered       []replica
	firstProducerID                     int64
	empty                               []kafka.TopicPartition
	damaged, diverged, headless, onGone []string
	uneven                              []string // names of topics
	erased, unerased, unsaved, hidden   []string
	unfit                               []leftOut // to follow their leaders
}

// count notes how the replicas of a partition stand to its leader.
func (b *builder) count(replicas []replica, leader replica) {
	t := &b.tally
	t.replicas += len(replicas)
	for _, r := range replicas {
		if r.startsPastItsBatches() {
			b.endangerReplica(r, "its checkpoint starts it after its last record, so the broker will delete its segments")
		}
		c := compare(leader, r)
		if r == leader || c.equal() && r.Start >= leader.Start {
			continue
		}
		if r.End != leader.End || r.LastEpoch != leader.LastEpoch {
			t.behind = append(t.behind, r)
		}
		if c.unproved() && !c.hasOldScan() {
			t.unproved = append(t.unproved, r)
		}
		if c.lacksCleaned() {
			t.compacted = append(t.compacted, r)
		}
		if leader.EpochFell && c.shared < leader.End {
			t.hindered = append(t.hindered, r)
		}
		if c.lacksHead() {
			t.headless = append(t.headless, fmt.Sprintf("%s (offsets %d to %d)", r, leader.firstOffset(), r.firstOffset()-1))
		}
		if ranges := strings.Join(c.truncated(), " and "); ranges != "" {
			t.diverged = append(t.diverged, fmt.Sprintf("%s (offsets %s)", r, ranges))
			b.endangerReplica(r, "the broker will truncate the offsets "+ranges)
		}
	}
	if leader.StartRaised && leader.beginsBelowDisk() && !leader.startsPastItsBatches() {
		t.hidden = append(t.hidden, fmt.Sprintf("%s below offset %d", leader, leader.Start))
		b.endangerReplica(leader, "it has records that only its checkpoint calls deleted")
	}
	if leader.Damage != "" {
		t.damaged = append(t.damaged, fmt.Sprintf("%s (%s)", leader, leader.Damage))
		b.endangerReplica(leader, "it is damaged, and the broker may truncate it")
	}
}

// say adds a sentence to a list if it applies.
func say(list *[]string, applies bool, format string, args ...any) {
	if applies {
		*list = append(*list, fmt.Sprintf(format, args...))
	}
}

// topicList names topics in a sentence, where a bare name could read as an ordinary word.
func topicList(names []string) string {
	if len(names) == 1 {
		return "topic " + names[0]
	}
	return "topics " + humanize.List(names)
}

// account copies what the backup has beside topics, and writes the Account.
func (b *builder) account() {
	a, t := &b.result.Account, &b.tally
	*a = Account{[]string{}, []string{}, []string{}, []string{}}

	say(&a.Known, b.result.ClusterID != "", "the cluster id %s", b.result.ClusterID)
	say(&a.Known, true, "%s with %s and %s on %s", humanize.Counted(len(b.topics), "topic"), humanize.Counted(len(b.result.Partitions), "partition"),
		humanize.Counted(t.replicas, "replica"), humanize.Brokers(b.brokers))
	say(&a.Known, true, "the newest replica of each partition, which leads; those with the same checksums are in the ISR with it")
	say(&a.Known, len(t.behind) > 0, "that %s behind", humanize.Plural(len(t.behind), "replica is", "replicas are"))

	say(&a.Guessed, len(b.Options.Brokers) == 0, "that the cluster has only %s; another broker could have newer records", humanize.Brokers(b.brokers))
	say(&a.Guessed, len(b.signs) > 0, "that no scan is missing, as --brokers says, although %s", strings.Join(b.signs, "; "))
	say(&a.Guessed, len(t.uneven) > 0, "the replicas of %s: each broker with a folder has one, and a reassignment that was under way does not continue", topicList(t.uneven))
	say(&a.Guessed, len(t.behind) > 0, "that the replicas that are behind are still assigned, although a reassignment may have moved them off a broker that was down: %s", humanize.List(t.behind))
	say(&a.Guessed, len(t.unproved) > 0, "that these replicas, whose checksums cannot be compared, have the same records as their leaders at the same offsets: %s; "+
		"if a broker took writes after the loss, compare them with kafka-dump-log.sh", humanize.List(t.unproved))
	say(&a.Guessed, len(t.headless) > 0, "that retention has deleted the first records of these replicas: %s; the leader still serves them, until one of those replicas leads", humanize.List(t.headless))
	say(&a.Guessed, len(t.compacted) > 0, "that the topic's own cleanup policy, and not a restored backup's, has compacted these replicas: %s; "+
		"the leader still serves the records that they lack, until one of those replicas leads", humanize.List(t.compacted))
	say(&a.Guessed, len(t.hindered) > 0, "that these replicas can catch up, although the epochs in their leaders' logs have gone back: %s; "+
		"check that they join the ISR", humanize.List(t.hindered))
	say(&a.Guessed, t.withoutID > 0, "for %s without an id, that no folder is left from an earlier topic of the same name; only a comparison with another replica could show that", humanize.Counted(t.withoutID, "topic"))
	say(&a.Guessed, t.reordered > 0, "the order of replicas, and so the preferred leader, of %s", humanize.Counted(t.reordered, "partition"))
	say(&a.Guessed, true, "that no epoch has reached %d and no producer id %d, where they now continue", b.epoch, t.firstProducerID)

	say(&a.Lost, b.result.ClusterID == "", "the cluster id, which brokers before 2.4 do not store; the first broker makes a new one")
	say(&a.Lost, len(t.empty) > 0, "the records of %s, which are on no disk and start empty", humanize.List(t.empty))
	say(&a.Lost, len(t.diverged) > 0, "records that followers will truncate, and that the leader may lack: %s; they are older than its last record, "+
		"but disks cannot show whether a producer had them acknowledged", humanize.List(t.diverged))
	say(&a.Lost, len(t.hidden) > 0, "records that only a checkpoint calls deleted, which may be from before the log was truncated and written again: %s", humanize.List(t.hidden))
	say(&a.Lost, len(b.Gone) > 0, "by --gone, the replicas on %s; reassign their partitions to restore the replication factor", humanize.Brokers(b.Gone))
	say(&a.Lost, len(t.onGone) > 0, "by --gone, older records that the leader lacks: %s", humanize.List(t.onGone))
	say(&a.Lost, len(b.disregarded) > 0, "by --disregard, %s", humanize.List(b.disregarded))
	for _, kind := range []struct{ name, says string }{
		{logscan.Deleted, "replicas that had been deleted, whose folders the brokers will remove"},
		{logscan.Stray, "replicas that the brokers had set aside"},
		{logscan.Future, "unfinished moves between log directories"},
		{logscan.Foreign, "folders that are not replicas"},
	} {
		say(&a.Lost, len(b.setAside[kind.name]) > 0, "%s: %s", kind.says, humanize.List(b.setAside[kind.name]))
	}

	say(&a.Known, len(t.erased) > 0, "that DeleteRecords has erased the records of %s; replicas that still have them neither lead nor join the ISR before they have deleted them", humanize.List(t.erased))
	say(&a.Warnings, len(t.unerased) > 0, "Records that may have been erased are served again: %s. Erase them with kafka-delete-records.sh before clients connect.", humanize.Series(t.unerased))
	say(&a.Warnings, len(t.unsaved) > 0, "These records are served, but lie before the first leader epoch of a replica: %s. "+
		"If DeleteRecords had erased them, the brokers died before they saved that, so erase them again with kafka-delete-records.sh before clients connect. "+
		"Otherwise keep them: an earlier message format, or epochs that were removed or went back, leave the same state.", humanize.List(t.unsaved))
	b.accountLeftOut()
	b.accountCounts()
	b.accountSettings()
	say(&a.Warnings, len(b.oldScans) > 0, "The scans of %s are from an earlier release, and have no high watermarks, checksums or unknown files. "+
		"Their replicas were compared by epochs and timestamps, and none joins an ISR before it has caught up. Scan again if you can.", humanize.Brokers(b.oldScans))
	say(&a.Warnings, len(b.undatedScans) > 0, "The scans of %s are from an earlier release, and lack the times of files. "+
		"A backup settles nothing about their folders, and a deleted topic is harder to recognize. Scan again if you can.", humanize.Brokers(b.undatedScans))
	say(&a.Warnings, len(t.damaged) > 0, "These damaged replicas are the only ones, so they lead: %s. Copy their folders before the brokers start.", humanize.List(t.damaged))
	b.carryBackup()
	b.accountAccess()
}
