package remedies

import (
	"fmt"
	"math/rand"
	"reflect"
	"regexp"
	"slices"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Doctor is denied one znode or one broker at a time. Its advice must be no more destructive than when it sees
// all, and the plan that it makes in one of these cases is followed: it need not help, but it must lose nothing.
func TestKnowingLess(t *testing.T) {
	for _, seed := range seedsToTry(t, 12, 1) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewSource(seed))
			how, roles := combination(rng)
			how.probe = true
			c := stage(t, how, roles...)
			paths := c.secrets()
			rng.Shuffle(len(paths), reflect.Swapper(paths))
			partial := c.examineWithout(paths[:10])
			r := partial[rng.Intn(len(partial))]
			c.tell("doctor without %v, or without the answers of a broker", r.Unreadable)
			c.follow(r)
			c.finish(c.diagnose())
		})
	}
}

// The same for the cases that seeds have found, with each znode that could matter.
func TestFoundWhenKnowingLess(t *testing.T) {
	for _, found := range foundWhenKnowingLess {
		inBubble(t, found.name, func(t *testing.T) {
			c := found.stage(t)
			c.examineWithout(c.secrets())
		})
	}
}

var foundWhenKnowingLess = []foundCase{
	{
		name: "two topics have one replica",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b101, probe: true},
		parts: []part{
			{"no replica ever ran", ids{14, 11, 12, 13}},
			{"a topic has one replica", ids{11, 13, 12, 14}},
			{"a broker is down", ids{14, 13, 11, 12}},
		},
	},
	{
		name: "an election would carry out a deletion whose marker is unreadable",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1111, probe: true},
		parts: []part{
			{"a deletion is ignored", ids{12, 14, 11, 13}},
			{"the first live replica has the longest log", ids{14, 11, 12, 13}},
		},
	},
	{
		name: "the last copy is a stray folder on a broker that does not answer",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b100, probe: true},
		parts: []part{
			{"the last in-sync replica has a new id", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "the same before an empty start, and a configuration decides whether more can be kept",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b101, probe: true},
		parts: []part{
			{"the epoch is behind", ids{14, 13, 12, 11}},
			{"two brokers are down", ids{11, 13, 14, 12}},
			{"a broker has a new id", ids{12, 11, 14, 13}},
		},
	},
	{
		name: "two brokers have stray folders, and one of them does not answer",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b111, probe: true},
		parts: []part{
			{"the last in-sync replica has a new id", ids{13, 11, 14, 12}},
			{"a broker has a new id", ids{14, 13, 11, 12}},
		},
	},
	{
		name: "a follower that is out of sync does not answer",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b111, probe: true},
		parts: []part{
			{"a follower's disk fails", ids{12, 11, 14, 13}},
		},
	},
	{
		name: "an unreadable topic needs a repair before the election that ends another one",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1, probe: true},
		parts: []part{
			{"a state lacks a field", ids{13, 11, 12, 14}},
			{"a topic's znode has another id", ids{14, 12, 13, 11}},
			{"a topic's node was copied", ids{11, 12, 13, 14}},
		},
	},
	{
		name: "so does an unreadable controller epoch",
		how:  circumstances{version: kafka.V3_9IV0, probe: true},
		parts: []part{
			{"the epoch is no number", ids{14, 13, 11, 12}},
			{"a number is quoted", ids{11, 12, 14, 13}},
		},
	},
	{
		name: "a replica that was added by hand does not answer",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1110, probe: true},
		parts: []part{
			{"only a new replica is in sync, and dies", ids{12, 13, 14, 11}},
			{"a replica was added by hand", ids{12, 13, 14, 11}},
		},
	},
	{
		name: "only a broker that does not answer shows what must precede an election",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1110, probe: true},
		parts: []part{
			{"a topic's znode has another id", ids{11, 14, 13, 12}},
			{"a broker has restarted with that id", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "the only live replica has a failed disk, and does not answer",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b100, probe: true},
		parts: []part{
			{"a follower's disk fails", ids{11, 12, 14, 13}},
			{"the only old replica dies before any copy", ids{12, 14, 13, 11}},
		},
	},
	{
		name: "a follower of an isolated leader does not answer",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1111, probe: true},
		parts: []part{
			{"a leader is cut off", ids{11, 14, 12, 13}},
			{"a rollback left a node", ids{13, 11, 12, 14}},
			{"the offsets are not compacted", ids{11, 12, 13, 14}},
		},
	},
	{
		name: "a topic id is to be repaired by hand before a reassignment",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b1010, probe: true},
		parts: []part{
			{"a topic's znode has another id", ids{11, 14, 12, 13}},
			{"replicas share a rack", ids{14, 11, 13, 12}},
		},
	},
	{
		name: "only the unreadable one of two offline partitions has a stray folder",
		how:  circumstances{version: kafka.V3_9IV0, lost: 0b110, probe: true},
		parts: []part{
			{"a broker has no replicas", ids{11, 13, 14, 12}},
			{"a broker has a new id", ids{12, 11, 14, 13}},
			{"the first live replica has the shortest log", ids{14, 12, 13, 11}},
		},
	},
}

// The operator would repair the state that doctor can read, and then elect a controller that fails on the other.
func TestRepairByHandWaitsForUnreadableTopic(t *testing.T) {
	inBubble(t, "two states are unusable", func(t *testing.T) {
		c := foundCase{how: circumstances{version: oldRelease, probe: true}, parts: []part{
			{"a state lacks a field", ids{11, 14, 12, 13}},
			{"a number is quoted", ids{13, 11, 14, 12}},
		}}.stage(t)
		var r doctor.Report
		c.deny(zkpaths.TopicPath("t2"), func() { r = c.diagnose() })
		c.follow(r)
		c.finish(c.diagnose())
	})
}

// The restart would bring the log directory back, and its empty replica would lead.
func TestRestartWithUnreadableStateChecksDisks(t *testing.T) {
	inBubble(t, "a broker has lost a folder", func(t *testing.T) {
		c := foundCase{how: circumstances{version: oldRelease, lost: 0b1, probe: true}, parts: []part{
			{"a listener has no protocol", ids{14, 11, 13, 12}},
			{"the disk of the last in-sync replica fails", ids{12, 13, 14, 11}},
		}}.stage(t)
		var r doctor.Report
		c.deny(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t2"}), func() { r = c.diagnose() })
		c.follow(r)
		c.finish(c.diagnose())
	})
}

// The restarted leader can no longer confirm that it leads, so the repair of another topic has to be done by hand.
func TestRepairByHandOnceLeaderHasRecords(t *testing.T) {
	inBubble(t, "a leader outside its ISR is restarted", func(t *testing.T) {
		c := foundCase{how: circumstances{version: kafka.V3_9IV0, lost: 0b111, empty: true, probe: true}, parts: []part{
			{"a registration has an unknown version", ids{12, 13, 11, 14}},
			{"a payload is too long for an argument", ids{14, 13, 11, 12}},
			{"the leader is not in sync, and the ISR is down", ids{14, 11, 12, 13}},
		}}.stage(t)
		c.finish(c.diagnose())
	})
}

// If only the other leaders got a new epoch, this one could never change its ISR again.
func TestTopicIDWaitsForUnheardLeader(t *testing.T) {
	inBubble(t, "a leader does not answer", func(t *testing.T) {
		c := foundCase{how: circumstances{version: kafka.V3_9IV0, probe: true}, parts: []part{
			{"a new controller has spread that id", ids{14, 11, 13, 12}},
			{"a listener has no protocol", ids{13, 14, 11, 12}},
		}}.stage(t)
		c.silent.Store(14)
		r := c.diagnose()
		c.silent.Store(0)
		c.follow(r)
		c.finish(c.diagnose())
	})
}

// A new replica would get the wrong id, and keep it after the repair.
func TestNewReplicasWaitForTopicID(t *testing.T) {
	inBubble(t, "an empty broker", func(t *testing.T) {
		c := foundCase{how: circumstances{version: kafka.V3_9IV0, lost: 0b11, choice: 4, empty: true, probe: true}, parts: []part{
			{"a broker has restarted with that id", ids{14, 13, 12, 11}},
			{"too few replicas for writes", ids{13, 11, 12, 14}},
			{"a new replica dies", ids{11, 12, 13, 14}},
		}}.stage(t)
		var r doctor.Report
		c.deny("/config/topics/t3", func() { r = c.diagnose() })
		c.follow(r)
		c.finish(c.diagnose())
	})
	inBubble(t, "a reassignment", func(t *testing.T) {
		c := foundCase{how: circumstances{version: kafka.V3_9IV0, choice: 2, empty: true, probe: true}, parts: []part{
			{"replicas share a rack", ids{12, 11, 13, 14}},
			{"a new controller has spread that id", ids{11, 14, 12, 13}},
		}}.stage(t)
		c.silent.Store(12)
		r := c.diagnose()
		c.silent.Store(0)
		c.follow(r)
		c.finish(c.diagnose())
	})
}

// The broker would exit, or make up another id with which no broker that has data could start.
func TestStartWaitsForClusterID(t *testing.T) {
	for _, trouble := range []string{"the snapshot has the cluster id", "the cluster id is replaced"} {
		inBubble(t, trouble, func(t *testing.T) {
			c := foundCase{how: circumstances{version: kafka.V3_9IV0, probe: true}, parts: []part{
				{"the only replica is down", ids{11, 14, 12, 13}},
				{trouble, ids{11, 13, 12, 14}},
			}}.stage(t)
			var r doctor.Report
			c.deny(zkpaths.DeleteTopics, func() { r = c.diagnose() })
			for _, f := range r.Findings {
				for _, a := range alternativesOf(f) {
					if slices.ContainsFunc(a.means.Actions, func(x report.Action) bool { return x.Kind == report.StartBroker }) {
						t.Errorf("a broker is to start: %v", a)
					}
				}
			}
			c.follow(r)
			c.finish(c.diagnose())
		})
	}
}

// examineWithout runs doctor without each of the znodes and without each broker, and compares its advice with the informed one.
func (c *trial) examineWithout(paths []string) (partial []doctor.Report) {
	known := c.diagnose()
	compare := func(hidden string, unheard kafka.BrokerID) {
		r := c.examine()
		if !leadsIllegalTopic(known, unheard) {
			advicetest.CheckNoWorse(c.t, known.Findings, withoutPrecautions(r.Findings, unheard), hidden)
		}
		partial = append(partial, r)
	}
	for _, path := range paths {
		unheard, ok := zkpaths.ParseBrokerPath(path) // its address is there
		if !ok {
			unheard = kafka.NoLeader
		}
		c.deny(path, func() { compare(path+" is unreadable", unheard) })
	}
	for _, id := range c.live() {
		c.silent.Store(int32(id))
		compare(fmt.Sprintf("broker %d does not answer", id), id)
	}
	c.silent.Store(0)
	return partial
}

// leadsIllegalTopic reports whether advice takes a detour because a broker has no folder of a topic with an illegal name.
// Emulated brokers create none, and only their answer shows that.
func leadsIllegalTopic(r doctor.Report, id kafka.BrokerID) bool {
	detour := regexp.MustCompile(fmt.Sprintf(`broker %d would lead t\d new-0 `, id))
	return slices.ContainsFunc(r.Findings, func(f report.Finding) bool {
		return slices.ContainsFunc(f.Remedy, func(r report.Remedy) bool { return detour.MatchString(r.Do) })
	})
}

// withoutPrecautions leaves out the writes that keep what an unheard broker may have. Doctor needs none if it knows that the broker has nothing.
func withoutPrecautions(findings []report.Finding, unheard kafka.BrokerID) []report.Finding {
	leadsInstead := regexp.MustCompile(fmt.Sprintf(`FIRST leave only broker (\d+ or )*%d\b[^;]*\(it has no folder`, unheard))
	inList := regexp.MustCompile(fmt.Sprintf(`"\d+":\[[\d,]*\b%d\b`, unheard))
	return slicesx.Map(findings, func(f report.Finding) report.Finding {
		precaution, rewritesList := false, slices.Contains(lostLists, f.Name)
		f.Remedy = slicesx.Filter(f.Remedy, func(r report.Remedy) bool {
			if r.Do != "" { // the others continue this one
				precaution = leadsInstead.MatchString(r.Do) || rewritesList && inList.MatchString(r.Run)
			}
			return !precaution
		})
		return f
	})
}

// lostLists are the findings whose new replica list gets every broker that may have the last copy.
var lostLists = []string{"partition-0-missing", "partition-gap", "empty-replicas", "duplicate-replica", "isr-outside-assignment"}

// secrets returns the znodes that remedies rest on.
func (c *trial) secrets() []string {
	return slicesx.Filter(c.zk.Paths("/"), remedyBasis.MatchString)
}

var remedyBasis = regexp.MustCompile(`^/(controller|admin/|brokers/ids|brokers/topics($|/t\d[^/]*($|/partitions$|.*/state))|config/topics/t)`)

func (c *trial) deny(path string, during func()) {
	_, err := c.conn.SetACL(path, zk.WorldACL(zk.PermAll&^zk.PermRead), -1)
	c.must(err)
	during()
	_, err = c.conn.SetACL(path, openACL, -1)
	c.must(err)
}
