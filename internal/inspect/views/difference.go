// Package views compares what ZooKeeper holds with what each broker holds. It does no I/O.
//
//	answers := client.Ask(ctx, cluster, views.Parts)
//	first := views.Compare(cluster, answers, time.Now())
//	// pause, read and ask again
//	lasting := views.Lasting(first.Differences, second.Differences)
//
// Every change reaches the brokers after ZooKeeper, and the two are read at different times. So one
// check proves nothing, and a difference counts only if the same one lasts through two.
package views

import (
	"fmt"
	"hash/fnv"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kind says what differs. The most serious kinds come first.
type Kind uint8

const (
	Servers      Kind = iota + 1 // ZooKeeper's servers differ among themselves
	Emptied                      // the brokers have topics, and ZooKeeper has lost all trace of them
	Ahead                        // a broker knows a later leader epoch than ZooKeeper, or knew one before it
	ClusterID                    // a broker has another one
	TopicID                      // a broker's metadata or log has another one
	NoMetadata                   // a broker has none at all
	SecondLeader                 // a broker leads a partition that ZooKeeper gives to another, or to none
	Behind                       // an in-sync replica runs at an earlier leader epoch
	Metadata                     // a broker has another controller, brokers, leader, replicas or ISR, or lacks a topic
	ExtraTopic                   // its metadata has a topic without znodes
	NotRunning                   // it does not run a replica that is in the ISR
	Offsets                      // an in-sync replica lacks committed records, or has more than its leader
	Stalled                      // a high watermark stands still. One check often sees this on a busy partition
)

// Difference is one thing on which the views differ. One that concerns no broker, as between
// ZooKeeper's servers, needs only a Kind, About and Says.
type Difference struct {
	Kind  Kind
	About string // a partition, or the path of a znode
	Says  string // what the brokers have, and ZooKeeper; it follows their names and a colon

	Brokers   []kafka.BrokerID // that differ in this way, in order
	Partition kafka.TopicPartition
	Topic     string        // whose znodes it rests on, or ""
	Zxid      int64         // the last change of those znodes
	ID        kafka.TopicID // for TopicID: the one that the brokers have, if they tell

	Awaited []kafka.BrokerID // for Stalled: the followers that are not known to have more than the high watermark
}

// Identity is the same in two checks only if neither side has changed in between.
func (d Difference) Identity() int64 {
	h := fnv.New64a()
	fmt.Fprintln(h, d.Kind, d.About, d.Says, d.Zxid)
	return int64(h.Sum64())
}

func (d Difference) String() string {
	if len(d.Brokers) == 0 {
		return d.About + ": " + d.Says
	}
	return d.About + " on " + humanize.Brokers(d.Brokers) + ": " + d.Says
}

// ZooKeeperBehind reports whether the difference proves that ZooKeeper has lost changes. A broker
// that restarts then accepts the old state, and may truncate its logs.
func (d Difference) ZooKeeperBehind() bool { return d.Kind == Emptied || d.Kind == Ahead }

// RestartNothing is what a report begins with if ZooKeeper is behind the brokers.
const RestartNothing = "ZooKeeper is behind the brokers: restart nothing, and follow docs/recovery.md (zkcontroller recover)"

// Lasting returns the differences of a later check that an earlier one had too.
func Lasting(earlier, later []Difference) []Difference {
	seen := make(map[int64]bool, len(earlier))
	for _, d := range earlier {
		seen[d.Identity()] = true
	}
	return slicesx.Filter(later, func(d Difference) bool { return seen[d.Identity()] })
}

// Describe returns the first few differences as text, and counts the others.
func Describe(all []Difference) string {
	const examples = 3
	text := all[0].String()
	for _, d := range all[1:min(len(all), examples)] {
		text += "; " + d.String()
	}
	if more := len(all) - examples; more > 0 {
		text += fmt.Sprintf("; and %d more", more)
	}
	return text
}

// Summary returns one sentence about differences, of which there must be some.
func Summary(all []Difference) string {
	if servers := BetweenServers(all); servers != nil {
		return NoEnsemble + ": " + Describe(servers)
	}
	if slices.ContainsFunc(all, Difference.ZooKeeperBehind) {
		return RestartNothing + "; " + Describe(slicesx.Filter(all, Difference.ZooKeeperBehind))
	}
	return "the views of the cluster differ: " + Describe(all)
}
