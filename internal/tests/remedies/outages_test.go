package remedies

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// After an outage in which nobody has edited a znode, following doctor must cure the cluster, and lose no record that was still on a disk.
//
// A seed decides the outage (outages_plan_test.go), and the faults happen (outages_faults_test.go). An operator then
// does what the steps say (outages_operator_test.go), until the cluster is cured or the test has failed (outages_verdict_test.go).
// Only the race for the controller's role is left to chance.
func TestOrdinaryOutages(t *testing.T) {
	sum := outagesSummary{chores: map[report.CheckKind]int{}, failures: map[outageFailure]int{}}
	for _, seed := range seedsToTry(t, 60, 1, 2, 3, 4) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			var result outageResult
			t.Cleanup(func() { sum.add(result, t.Failed()) })
			beginShift(t, outageOf(seed), &result).work()
		})
	}
	fmt.Printf("%s: %v\n", t.Name(), sum)
}

type outagesSummary struct {
	seeds, cured, steps, acknowledged, lostBefore int

	chores   map[report.CheckKind]int
	failures map[outageFailure]int
}

func (s *outagesSummary) add(r outageResult, failed bool) {
	s.seeds++
	s.steps += r.steps
	s.acknowledged += r.acknowledged
	s.lostBefore += r.lostBefore
	for kind, count := range r.chores {
		s.chores[kind] += count
	}
	if failed {
		s.failures[cmp.Or(r.failure, "other")]++
	} else {
		s.cured++
	}
}

func (s outagesSummary) String() string {
	return fmt.Sprintf("%d seeds, %d cured, %d steps; %d acknowledged records and offsets, %d of them lost before the first step; chores: %s; failures: %s",
		s.seeds, s.cured, s.steps, s.acknowledged, s.lostBefore, listCounts(s.chores), listCounts(s.failures))
}

func listCounts[K ~string](counts map[K]int) string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(counts)) {
		parts = append(parts, fmt.Sprint(counts[kind], " ", kind))
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// plainOutage has three brokers, a consumer group and empty partitions.
func plainOutage(faults ...outageFault) outage {
	return outage{version: kafka.V3_9IV0, brokers: 3, offsets: "abc,bca,cab,abc", faults: faults, topics: []outageTopic{
		{name: "pay", replicas: "ab,bc,ca"},
		{name: "t1", replicas: "abc,bca,cab", config: twoInSync, empty: []int32{2}},
	}}
}

func (n outage) with(change func(*outage)) outage {
	change(&n)
	return n
}

func onOldRelease(n *outage) { n.version = oldRelease }

var namedOutages = []struct {
	name string
	outage
}{
	{"power failure under traffic", plainOutage(outageFault{kind: powerFails})},
	{"power failure with a broker stopped for patching", plainOutage(outageFault{stopsForPatching, 'c'}, outageFault{kind: powerFails}).with(onOldRelease)},
	{"hung broker", plainOutage(outageFault{freezes, 'b'})},
	{"hung broker that keeps its session", plainOutage(outageFault{stalls, 'a'})},
	{"broker without its link to ZooKeeper", plainOutage(outageFault{losesZooKeeper, 'b'})},
	{"full disk of the last ISR member", plainOutage(outageFault{stopsForPatching, 'b'}, outageFault{fillsLogDir, 'a'})},
	{"target of a move dies while a deletion waits", plainOutage(outageFault{crashes, 'c'}).with(func(n *outage) {
		n.move, n.deletion = &outageMove{topic: "pay", to: "ac", slow: 'c', throttled: true}, "bc,ca"
	})},
	{"lost log directory with an only replica", plainOutage(outageFault{losesLogDir, 'a'}).with(func(n *outage) { n.topics[0].replicas = "a,a,b,c" })},
	{"new id for the disks of an only replica", plainOutage(outageFault{newIDOldDisks, 'c'}).with(func(n *outage) { n.topics[0].replicas = "a,b,c" })},
	{"the last ISR member loses its disks, and the other replica's is full", plainOutage(outageFault{fillsLogDir, 'a'}, outageFault{losesDisks, 'b'})},
	{"new ids for two brokers, of which one has its disks", plainOutage(outageFault{newIDOldDisks, 'a'}, outageFault{newIDEmptyDisks, 'b'})},
	{"target of a move has it in both log directories", outage{version: oldRelease, brokers: 3, rolled: true, offsets: "b,c,a,b", deletion: "ba,ac",
		topics: []outageTopic{
			{name: "pay", replicas: "cab,abc,bca", config: twoInSync, empty: []int32{2}},
			{name: "t1", replicas: "c,a"},
			{name: "t2", replicas: "c,a,b"},
		},
		move:   &outageMove{topic: "t1", to: "b", slow: 'b', throttled: true},
		faults: []outageFault{{fillsLogDir, 'b'}, {kind: powerFails}},
	}},
	{"pinned upgrade", plainOutage(outageFault{upgradedPinned, 'b'}).with(onOldRelease)},
	{"unpinned upgrade and a crash", plainOutage(outageFault{upgradedUnpinned, 'b'}, outageFault{crashes, 'c'}).with(onOldRelease)},
	{"the last ISR member returns empty while its follower is down", plainOutage(outageFault{crashes, 'b'}, outageFault{returnsEmpty, 'a'}).with(func(n *outage) {
		n.topics[0].config = twoInSync // new records would hide the loss
	})},
	{"a broker that is cut off would be elected uncleanly", plainOutage(outageFault{losesZooKeeper, 'b'}, outageFault{freezes, 'a'}).with(func(n *outage) {
		n.topics[0].config = "unclean.leader.election.enable=true"
	})},
}

// The sample runs each outage in one of the four ways to use doctor.
func TestNamedOutages(t *testing.T) {
	const ways = 4
	for i, named := range namedOutages {
		for way := range ways {
			if !testenv.Full() && way != i%ways {
				continue
			}
			n := named.outage
			n.probe, n.defaultText = way%2 == 0, way < 2
			inBubble(t, fmt.Sprintf("%s/probe=%v,defaultText=%v", named.name, n.probe, n.defaultText), func(t *testing.T) {
				beginShift(t, n, new(outageResult)).work()
			})
		}
	}
}

// A warning at every crash would teach people to skip warnings.
func TestCrashedBrokerIsSimplyStarted(t *testing.T) {
	for _, probe := range []bool{false, true} {
		inBubble(t, fmt.Sprint("probe=", probe), func(t *testing.T) {
			n := plainOutage(outageFault{crashes, 'b'})
			n.probe = probe
			s := beginShift(t, n, new(outageResult))
			steps := s.stepsOf(s.diagnose())
			if steps == nil {
				t.Fatal("doctor has no step")
			}
			courses := coursesOf(steps[0])
			i := slices.IndexFunc(courses, s.applies)
			if i < 0 {
				t.Fatalf("%s has no alternative that is true", steps[0].Name)
			}
			k := courses[i]
			onlyStarts := len(k.Actions) == 1 && slices.Equal(brokersOfActions(k, report.StartBroker), s.ids("b"))
			if !onlyStarts || len(k.First) > 0 || k.Question {
				t.Errorf("want a start of broker %d without any check, got %s: if %q: %s", s.id('b'), k.Name, k.condition, k.words)
			}
		})
	}
}
