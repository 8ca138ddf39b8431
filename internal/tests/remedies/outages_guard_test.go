package remedies

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The outages of TestOrdinaryOutages happen under "run" with its defaults, and so with the guard against lost disks.
// No step may leave the role to a broker.
func TestOrdinaryOutagesUnderRun(t *testing.T) {
	for _, seed := range seedsToTry(t, 40, 1) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			n := outageOf(seed)
			n.underRun, n.readsLog = true, seed%3 == 0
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

var guardedOutages = []struct {
	name    string
	sampled way
	outage
}{
	{"the last ISR member returns empty", byLog, lastMember(returnsEmpty)},
	{"it returns empty, and run stops", byDefaultText, lastMember(returnsEmpty, outageFault{kind: runStops})},
	{"it returns empty, and run crashes", withoutProbe, lastMember(returnsEmpty, outageFault{kind: runCrashes})},
	{"it returns empty, and run is replaced", 0, lastMember(returnsEmpty, outageFault{kind: runIsReplaced})},
	{"it returns empty, and the other replica stays down", 0, guardedOutage(outageFault{stopsForPatching, 'b'}, outageFault{returnsEmpty, 'a'})},
	{"it returns empty, run stops, and the other replica crashes", 0, lastMember(returnsEmpty, outageFault{kind: runStops}, outageFault{crashes, 'b'})},
	{"it returns empty, and the power fails", 0, lastMember(returnsEmpty, outageFault{kind: powerFails})},
	{"it returns empty, and the other replica is gone", 0, lastMember(returnsEmpty, outageFault{goneForGood, 'b'})},
	{"it returns unmounted", byDefaultText, lastMember(returnsUnmounted)},
	{"it returns unmounted, and run stops", byPlan, lastMember(returnsUnmounted, outageFault{kind: runStops})},
	{"it returns unmounted, and run is replaced", 0, lastMember(returnsUnmounted, outageFault{kind: runIsReplaced})},
	{"its log directory fills up", 0, lastMember(fillsLogDir)},
	{"it restarts with a full log directory", byLog, lastMember(fillsLogDir, outageFault{stopsForPatching, 'a'}, outageFault{returns, 'a'})},
	{"it loses a log directory", 0, lastMember(losesLogDir)},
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
