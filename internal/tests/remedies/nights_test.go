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

// On a night when nobody has edited a znode, following doctor must cure the cluster, and lose no record that was still on a disk.
//
// A seed decides the night (nights_plan_test.go), and the mishaps happen (nights_mishaps_test.go). An operator then
// does what the steps say (nights_operator_test.go), until the night is cured or has failed (nights_verdict_test.go).
// Only the race for the controller's role is left to chance.
func TestOrdinaryNights(t *testing.T) {
	sum := nightsSummary{chores: map[report.CheckKind]int{}, failures: map[nightFailure]int{}}
	for _, seed := range seedsToTry(t, 60, 1, 2, 3, 4) {
		inBubble(t, fmt.Sprint("seed ", seed), func(t *testing.T) {
			var result nightResult
			t.Cleanup(func() { sum.add(result, t.Failed()) })
			beginShift(t, nightOf(seed), &result).work()
		})
	}
	fmt.Printf("%s: %v\n", t.Name(), sum)
}

type nightsSummary struct {
	seeds, cured, steps, acknowledged, lostBefore int

	chores   map[report.CheckKind]int
	failures map[nightFailure]int
}

func (s *nightsSummary) add(r nightResult, failed bool) {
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

func (s nightsSummary) String() string {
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

// plainNight has three brokers, a consumer group and empty partitions.
func plainNight(mishaps ...nightMishap) night {
	return night{version: kafka.V3_9IV0, brokers: 3, offsets: "abc,bca,cab,abc", mishaps: mishaps, topics: []nightTopic{
		{name: "pay", replicas: "ab,bc,ca"},
		{name: "t1", replicas: "abc,bca,cab", config: twoInSync, empty: []int32{2}},
	}}
}

func (n night) with(change func(*night)) night {
	change(&n)
	return n
}

func onOldRelease(n *night) { n.version = oldRelease }

var namedNights = []struct {
	name string
	night
}{
	{"power failure under traffic", plainNight(nightMishap{kind: powerFails})},
	{"power failure with a broker stopped for patching", plainNight(nightMishap{stopsForPatching, 'c'}, nightMishap{kind: powerFails}).with(onOldRelease)},
	{"hung broker", plainNight(nightMishap{freezes, 'b'})},
	{"hung broker that keeps its session", plainNight(nightMishap{stalls, 'a'})},
	{"broker without its link to ZooKeeper", plainNight(nightMishap{losesZooKeeper, 'b'})},
	{"full disk of the last ISR member", plainNight(nightMishap{stopsForPatching, 'b'}, nightMishap{fillsLogDir, 'a'})},
	{"target of a move dies while a deletion waits", plainNight(nightMishap{crashes, 'c'}).with(func(n *night) {
		n.move, n.deletion = &nightMove{topic: "pay", to: "ac", slow: 'c', throttled: true}, "bc,ca"
	})},
	{"lost log directory with an only replica", plainNight(nightMishap{losesLogDir, 'a'}).with(func(n *night) { n.topics[0].replicas = "a,a,b,c" })},
	{"new id for the disks of an only replica", plainNight(nightMishap{newIDOldDisks, 'c'}).with(func(n *night) { n.topics[0].replicas = "a,b,c" })},
	{"the last ISR member loses its disks, and the other replica's is full", plainNight(nightMishap{fillsLogDir, 'a'}, nightMishap{losesDisks, 'b'})},
	{"new ids for two brokers, of which one has its disks", plainNight(nightMishap{newIDOldDisks, 'a'}, nightMishap{newIDEmptyDisks, 'b'})},
	{"target of a move has it in both log directories", night{version: oldRelease, brokers: 3, rolled: true, offsets: "b,c,a,b", deletion: "ba,ac",
		topics: []nightTopic{
			{name: "pay", replicas: "cab,abc,bca", config: twoInSync, empty: []int32{2}},
			{name: "t1", replicas: "c,a"},
			{name: "t2", replicas: "c,a,b"},
		},
		move:    &nightMove{topic: "t1", to: "b", slow: 'b', throttled: true},
		mishaps: []nightMishap{{fillsLogDir, 'b'}, {kind: powerFails}},
	}},
	{"pinned upgrade", plainNight(nightMishap{upgradedPinned, 'b'}).with(onOldRelease)},
	{"unpinned upgrade and a crash", plainNight(nightMishap{upgradedUnpinned, 'b'}, nightMishap{crashes, 'c'}).with(onOldRelease)},
	{"the last ISR member returns empty while its follower is down", plainNight(nightMishap{crashes, 'b'}, nightMishap{returnsEmpty, 'a'}).with(func(n *night) {
		n.topics[0].config = twoInSync // new records would hide the loss
	})},
}

// The sample plays each night in one of the four ways to use doctor.
func TestNamedNights(t *testing.T) {
	const ways = 4
	for i, named := range namedNights {
		for way := range ways {
			if !testenv.Full() && way != i%ways {
				continue
			}
			n := named.night
			n.probe, n.defaultText = way%2 == 0, way < 2
			inBubble(t, fmt.Sprintf("%s/probe=%v,defaultText=%v", named.name, n.probe, n.defaultText), func(t *testing.T) {
				beginShift(t, n, new(nightResult)).work()
			})
		}
	}
}

// A warning at every crash would teach people to skip warnings.
func TestCrashedBrokerIsSimplyStarted(t *testing.T) {
	for _, probe := range []bool{false, true} {
		inBubble(t, fmt.Sprint("probe=", probe), func(t *testing.T) {
			n := plainNight(nightMishap{crashes, 'b'})
			n.probe = probe
			s := beginShift(t, n, new(nightResult))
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
