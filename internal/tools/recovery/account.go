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
	replicas, behind, reordered, withoutID int
	firstProducerID                        int64
	empty                                  []kafka.TopicPartition
	damaged, diverged                      []string
	uneven                                 []string // names of topics
}

func (t *tally) count(replicas []replica, leader replica) {
	for _, r := range replicas {
		t.replicas++
		if r.End != leader.End || r.Start < r.End && r.LastEpoch != leader.LastEpoch {
			t.behind++
		}
		if from := max(commonEnd(leader, r), leader.Start, r.Start); from < r.End {
			t.diverged = append(t.diverged, fmt.Sprintf("%s (offsets %d to %d)", r, from, r.End-1))
		}
	}
	if leader.Damage != "" {
		t.damaged = append(t.damaged, fmt.Sprintf("%s (%s)", leader, leader.Damage))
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
	say(&a.Known, true, "the newest replica of each partition, which leads and is alone in the ISR until the others have caught up")
	say(&a.Known, t.behind > 0, "that %s behind", humanize.Plural(t.behind, "replica is", "replicas are"))

	say(&a.Guessed, len(b.Options.Brokers) == 0, "that the cluster has only %s; another broker could have newer records", humanize.Brokers(b.brokers))
	say(&a.Guessed, len(b.signs) > 0, "that no scan is missing, as --brokers says, although %s", strings.Join(b.signs, "; "))
	say(&a.Guessed, len(t.uneven) > 0, "the replicas of %s: each broker with a folder has one, and a reassignment that was under way does not continue", topicList(t.uneven))
	say(&a.Guessed, t.withoutID > 0, "for %s without an id, that no folder is left from an earlier topic of the same name; only the records' timestamps could show that", humanize.Counted(t.withoutID, "topic"))
	say(&a.Guessed, t.reordered > 0, "the order of replicas, and so the preferred leader, of %s", humanize.Counted(t.reordered, "partition"))
	say(&a.Guessed, true, "that no epoch has reached %d and no producer id %d, where they now continue", b.epoch, t.firstProducerID)

	say(&a.Lost, b.result.ClusterID == "", "the cluster id, which brokers before 2.4 do not store; the first broker makes a new one")
	say(&a.Lost, len(t.empty) > 0, "the records of %s, which are on no disk and start empty", humanize.List(t.empty))
	say(&a.Lost, len(t.diverged) > 0, "records that the leader lacks, which followers will truncate: %s; none was acknowledged with acks=all, "+
		"unless the topic was created again or a backup restored; then copy these folders first", humanize.List(t.diverged))
	say(&a.Lost, len(b.ignored) > 0, "by --ignore, %s; the folders stay on the disks", humanize.List(b.ignored))
	for _, kind := range []struct{ name, says string }{
		{logscan.Deleted, "replicas that had been deleted, whose folders the brokers will remove"},
		{logscan.Stray, "replicas that the brokers had set aside"},
		{logscan.Future, "unfinished moves between log directories"},
		{logscan.Foreign, "folders that are not replicas"},
	} {
		say(&a.Lost, len(b.setAside[kind.name]) > 0, "%s: %s", kind.says, humanize.List(b.setAside[kind.name]))
	}

	b.accountSettings()
	say(&a.Warnings, len(t.damaged) > 0, "These damaged replicas are the only ones, so they lead: %s. Copy their folders before the brokers start.", humanize.List(t.damaged))
	b.carryBackup()
	b.accountAccess()
}
