package remedies

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The outages of TestOrdinaryOutages happen under "run" with its defaults, and so with the guard against lost disks.
// Half of them have other faults, after which the guard holds partitions. No step may leave the role to a broker.
func TestOrdinaryOutagesUnderRun(t *testing.T) {
	for _, seed := range seedsToTry(t, 40, 1) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			n := outageOf(seed)
			n.underRun, n.readsLog = true, seed%3 == 0
			if rng := rand.New(rand.NewSource(-seed)); rng.Intn(2) == 0 {
				n.holdPartitions(rng)
			}
			beginShift(t, n, new(outageResult)).work()
		})
	}
}

// guardedOutage has one topic. Its partitions are on brokers a and b, unless they are changed.
func guardedOutage(faults ...outageFault) outage {
	return outage{version: kafka.V3_9IV0, brokers: 3, underRun: true, offsets: "c", faults: faults,
		topics: []outageTopic{{name: "pay", replicas: "ab,ba"}}}
}

// withTopics replaces the topic by one for each list of replicas.
func withTopics(replicas ...string) func(*outage) {
	return func(n *outage) {
		n.topics = nil
		for i, lists := range replicas {
			n.topics = append(n.topics, outageTopic{name: fmt.Sprint("t", i), replicas: lists})
		}
	}
}

// lastMember lets a fault happen to broker a while it is alone in the ISRs. Broker b then returns with older records.
func lastMember(kind faultKind, then ...outageFault) outage {
	return guardedOutage(append([]outageFault{{stopsForPatching, 'b'}, {kind, 'a'}, {returns, 'b'}}, then...)...)
}

// afterTail lets leader a crash with a tail. Its successor b takes records, and returns unmounted. When a is back, the guard
// empties the ISRs, also that of the group's offsets. Neither log contains the other, and the longer one is the wrong one.
func afterTail(then ...outageFault) outage {
	n := guardedOutage(slices.Concat([]outageFault{{crashesWithTail, 'a'}, {returnsUnmounted, 'b'}, {returns, 'a'}}, then)...)
	n.offsets, n.checkpoints = "ab", time.Minute
	return n.with(sparingHealthy)
}

// afterLostDisk leaves the only records on broker b, outside the emptied ISRs.
func afterLostDisk(then ...outageFault) outage {
	return lastMember(returnsEmpty, then...).with(sparingHealthy)
}

func sparingHealthy(n *outage) { n.sparesHealthy = true }

// If run stops before its replacement starts, a broker is the controller in between, and has the missing folders created.
var stopOfRun, newRun = outageFault{kind: runStops}, outageFault{kind: runIsReplaced}

var guardedOutages = []struct {
	name    string
	sampled way
	outage
}{
	{"the last ISR member returns empty", byLog, lastMember(returnsEmpty)},
	{"it returns empty, and run stops", byDefaultText, lastMember(returnsEmpty, stopOfRun)},
	{"it returns empty, and run crashes", withoutProbe, lastMember(returnsEmpty, outageFault{kind: runCrashes})},
	{"it returns empty, and run is replaced", 0, lastMember(returnsEmpty, newRun)},
	{"it returns empty, and the other replica stays down", 0, guardedOutage(outageFault{stopsForPatching, 'b'}, outageFault{returnsEmpty, 'a'})},
	{"it returns empty, run stops, and the other replica crashes", 0, lastMember(returnsEmpty, stopOfRun, outageFault{crashes, 'b'})},
	{"it returns empty, and the power fails", 0, lastMember(returnsEmpty, outageFault{kind: powerFails})},
	{"it returns empty, and the other replica is gone", 0, lastMember(returnsEmpty, outageFault{goneForGood, 'b'})},
	{"it returns unmounted", byDefaultText, lastMember(returnsUnmounted)},
	{"it returns unmounted, and run stops", byPlan, lastMember(returnsUnmounted, stopOfRun)},
	{"it returns unmounted, and run is replaced", 0, lastMember(returnsUnmounted, newRun)},
	{"its log directory fills up", 0, lastMember(fillsLogDir)},
	{"it restarts with a full log directory", byLog, lastMember(fillsLogDir, outageFault{stopsForPatching, 'a'}, outageFault{returns, 'a'})},
	{"it loses a log directory", 0, lastMember(losesLogDir)},
	{"a leader crashes with a tail, and its successor returns unmounted", 0, afterTail()},
	{"after a tail, run is replaced", byDefaultText, afterTail(newRun)},
	{"after a tail without a stored high watermark, run is replaced", 0, afterTail(newRun).with(func(n *outage) { n.checkpoints = 0 })},
	{"after a tail, a broker is the controller for a moment", byLog, afterTail(stopOfRun, newRun)},
	{"after a tail, a broker stays the controller", 0, afterTail(stopOfRun)},
	{"after a tail, the crashed leader is reassigned, and run is replaced", 0, afterTail(outageFault{isReassigned, 'a'}, newRun)},
	{"after a tail, the successor is reassigned, and run is replaced", byPlan, afterTail(outageFault{isReassigned, 'b'}, newRun)},
	{"the empty replica is reassigned", byDefaultText, afterLostDisk(outageFault{isReassigned, 'a'})},
	{"the intact replica is reassigned", 0, afterLostDisk(outageFault{isReassigned, 'b'})},
	{"the empty replica is reassigned, and run is replaced", 0, afterLostDisk(outageFault{isReassigned, 'a'}, newRun)},
	{"the empty replica is reassigned, and a broker stays the controller", 0, afterLostDisk(outageFault{isReassigned, 'a'}, stopOfRun)},
	{"the empty replica is reassigned, and unclean elections are allowed", 0, afterLostDisk(outageFault{isReassigned, 'a'}, outageFault{kind: uncleanAllowed})},
	{"a broker is the controller for a moment", 0, afterLostDisk(stopOfRun, newRun)},
	{"a broker is the controller for a moment, and unclean elections are allowed", byPlan, afterLostDisk(stopOfRun, newRun, outageFault{kind: uncleanAllowed})},
	{"five partitions lose both replicas", byPlan,
		guardedOutage(outageFault{goneForGood, 'b'}, outageFault{returnsEmpty, 'a'}).with(withTopics("ab,ab,ab,ab,ab"))},
	{"an only replica is gone for good", byPlan, guardedOutage(outageFault{goneForGood, 'b'}).with(withTopics("ab", "b"))},
	{"an only replica loses its disks, and no broker is spare", 0, guardedOutage(outageFault{losesDisks, 'b'}).with(withTopics("abc", "b"))},
	{"a deposed leader registers again", byDefaultText, guardedOutage(outageFault{isDeposed, 'a'}).with(func(n *outage) {
		n.mayRemain = "stray-replica" // its folder has the only copy of what it has accepted meanwhile
	})},
}

// way is how the operator gets advice.
type way int

const (
	byPlan way = iota + 1
	byDefaultText
	withoutProbe // at first
	byLog
)

func (w way) String() string {
	return [...]string{byPlan: "plan", byDefaultText: "default text", withoutProbe: "no probe", byLog: "log"}[w]
}

func TestOutagesUnderTheGuard(t *testing.T) {
	for _, named := range guardedOutages {
		for w := byPlan; w <= byLog; w++ {
			if w != named.sampled && !testenv.Full() {
				continue
			}
			n := named.outage
			n.probe, n.defaultText, n.readsLog = w != withoutProbe, w == byDefaultText, w == byLog
			inBubble(t, fmt.Sprint(named.name, "/", w), func(t *testing.T) { beginShift(t, n, new(outageResult)).work() })
		}
	}
}

// The operator means to keep the broker's id, and so passes over the step that gives its only replica to another broker.
func TestRehearsalOfAWipeReportsWhatTheStepForesees(t *testing.T) {
	for _, underRun := range []bool{false, true} {
		inBubble(t, fmt.Sprint("underRun=", underRun), func(t *testing.T) {
			n := guardedOutage(outageFault{losesDisks, 'b'}).with(withTopics("abc", "b"))
			n.underRun, n.probe = underRun, true
			s := beginShift(t, n, new(outageResult))
			s.diskless[s.id('b')] = true
			for _, f := range s.stepsOf(s.diagnose()) {
				if f.Name == "broker-down" {
					s.doStep(f)
				}
			}
			if !s.up(s.id('b')) {
				t.Fatal("no step has started the broker")
			}
			s.work()
		})
	}
}

// The guard lets an only replica lead without its disk, so it takes records on the bare mount point. Mounting the disk hides them.
func TestMountForAHeldPartitionSavesTheRecordsOfAnOnlyReplica(t *testing.T) {
	inBubble(t, "t0 is held, and t1 has one replica", func(t *testing.T) {
		n := lastMember(returnsUnmounted).with(withTopics("ab", "a"))
		n.probe = true
		s := beginShift(t, n, new(outageResult))
		id, only := s.id('a'), kafka.TopicPartition{Topic: "t1"}
		if len(s.log(id, only)) == 0 {
			t.Fatalf("%s has taken no record without its disk", only)
		}
		courses := coursesOf(s.stepsOf(s.diagnose())[0])
		i := slices.IndexFunc(courses, s.applies)
		if i < 0 || !aboutMounts.MatchString(courses[i].condition) {
			t.Fatal("the first step does not mount the disk")
		}
		if k := courses[i]; !k.saves(id, only) {
			t.Errorf("the step hides the new records of %s, and has nobody copy them first: %s", only, k.words)
		}
	})
}
