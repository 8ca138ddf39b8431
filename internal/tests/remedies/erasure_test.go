package remedies

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// withAndWithoutProbe runs a test on the topic t1, after a trouble.
func withAndWithoutProbe(t *testing.T, cause trouble, test func(scene)) {
	for _, probe := range []bool{false, true} {
		how := circumstances{version: kafka.V3_9IV0, probe: probe, unreached: !probe, coverage: &coverage{ran: map[string]bool{}}}
		inBubble(t, how.String(), func(t *testing.T) { test(scene{stage(t, how, role{cause, "t1", brokerIDs}), "t1", brokerIDs}) })
	}
}

// The reader does not know that the broker with the new id has empty disks.
func TestEmptyBrokerDoesNotGetTheIDOfTheLastInSyncReplica(t *testing.T) {
	withAndWithoutProbe(t, trouble{replicas: "ab", cause: func(s scene) {
		s.kill(s.id('b'))
		s.kill(s.id('a'))
		s.comeBackAsNew('a', true)
		s.start(s.id('b'))
	}}, func(s scene) {
		s.says("rehearse wipe 11", 1, "would-erase-records t1-0")
		if s.probe {
			s.says("doctor --all", 1, "none of them is on the disks of brokers 14 and 21.* under a new id [^:]*: Do NOT give it the old id")
		}
		followAdvice(s.trial, new(tally))
		s.checkRecords("in the end")
	})
}

// The live replicas are deleted by the time the marker is removed, and the one that is down has the only copy.
func TestDeletionThatWasCalledOffKeepsTheLastCopy(t *testing.T) {
	withAndWithoutProbe(t, trouble{replicas: "abc", cause: func(s scene) {
		s.kill(s.id('c'))
		s.put(zkpaths.DeleteTopicPath(s.topic), "")
		time.Sleep(5 * time.Second)
		s.remove(zkpaths.DeleteTopicPath(s.topic))
	}}, func(s scene) {
		time.Sleep(time.Minute) // until then the brokers count as just started
		s.says("doctor --probe", 1, "FIRST leave only broker 13 in the ISR.* a deletion had begun")
		followAdvice(s.trial, new(tally))
		s.checkRecords("in the end")
	})
}

func TestBrokersThatARestoreLocksOutAreNotTakenForStopped(t *testing.T) {
	inBubble(t, "one broker has stopped since the backup", func(t *testing.T) {
		s := scene{stage(t, circumstances{version: kafka.V3_9IV0, durable: true, probe: true, coverage: new(coverage)},
			role{trouble{replicas: "ab", cause: func(scene) {}}, "t1", brokerIDs}), "t1", brokerIDs}
		restore := s.backUpZooKeeper()
		s.down("a")
		restore(true)
		for i, when := range []string{"no broker is registered", "the stopped broker has started"} {
			s.restored = false // this operator does not know of it
			first := (&reader{trial: s.trial, hasRecords: map[replica]bool{}}).pick(s.todo(s.diagnose())[0])[0]
			if c := first.When; len(c) != 1 || c[0].Fact != report.Running || !slices.Contains(c[0].Brokers, s.id('b')) || !strings.Contains(first.words, "--bootstrap-server") {
				t.Fatalf("%s, and the first true alternative is %s", when, first.alternative)
			}
			// The second time, the two have no broker in common, which is an error of usage.
			s.says("doctor --zookeeper "+zooKeeperAddress+" --bootstrap-server broker-12:9092", 1+i, "restart nothing, and follow docs/recovery.md")
			s.start(s.id('a'))
		}
	})
}

// A write by hand raises the version of a state, which the leader takes only with a new leader epoch.
func TestLeaderChangesItsISRAfterTheStateIsRepaired(t *testing.T) {
	for name, edit := range map[string][2]string{"a number is quoted": {`"leader":(\d+)`, `"leader":"$1"`}, "a field is missing": {"isr", "x"}, "nothing but the version changes": {"isr", "isr"}} {
		inBubble(t, name, func(t *testing.T) {
			c := stage(t, circumstances{version: kafka.V3_9IV0, coverage: &coverage{ran: map[string]bool{}}}, role{trouble{replicas: "ab", cause: func(s scene) {
				s.down("b")
				s.replace(s.statePath(), edit[0], edit[1])
			}}, "t1", brokerIDs})
			c.finish(c.diagnose())
		})
	}
}
