package roundtrips

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
)

// counts are numbers of sequential round trips.
type counts struct {
	waited int // until the last control request or reply is out
	total  int // until the controller is idle, with the echoes of its own writes and its timers
}

// table has the counts at 10 and at 10 000 partitions. Lower one when you remove a round trip. Raise one only if
// safety needs it, and say why in the commit.
var table = []struct {
	name         string
	scenario     func(*rig)
	small, large counts
}{
	{"first start", firstStart, counts{0, 27}, counts{0, 27}},
	{"start without a controller", startWithoutController, counts{19, 25}, counts{27, 33}},
	{"failover", failover, counts{20, 26}, counts{28, 34}},
	{"failover with many topics", failoverManyTopics, counts{20, 26}, counts{34, 40}},
	{"failover with a dead broker", failoverDeadBroker, counts{24, 30}, counts{38, 44}},

	{"controlled shutdown", controlledShutdown, counts{4, 4}, counts{9, 9}},
	{"broker death", brokerDeath, counts{6, 6}, counts{11, 11}},
	{"broker start", brokerStart, counts{2, 2}, counts{2, 2}},
	{"broker restart", brokerRestart, counts{6, 6}, counts{11, 11}},

	{"create a small topic", createSmallTopic, counts{2, 4}, counts{2, 4}},
	{"create a topic among many", createAmongManyTopics, counts{2, 4}, counts{2, 4}},
	{"create 25 topics one by one", createTopicsOneByOne, counts{51, 57}, counts{51, 54}},
	{"create a large topic", createLargeTopic, counts{2, 4}, counts{9, 10}},
	{"create a topic by znode", createTopicByZnode, counts{3, 3}, counts{6, 6}},
}

func TestRoundTrips(t *testing.T) {
	for _, row := range table {
		t.Run(row.name, func(t *testing.T) {
			check(t, row.scenario, 10, row.small)
			check(t, row.scenario, 10_000, row.large)
		})
	}
}

func check(t *testing.T, scenario func(*rig), size int, want counts) {
	t.Run(fmt.Sprint(size), func(t *testing.T) {
		got := play(t, scenario, size)
		if got.counts != want {
			t.Errorf("round trips {waited, total}: got {%d, %d}, want {%d, %d}", got.waited, got.total, want.waited, want.total)
		}
		t.Log("\n" + strings.Join(got.lines, "\n"))
	})
}

func play(t *testing.T, scenario func(*rig), size int) (measured tally) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, size)
		scenario(r)
		measured = r.measured
	})
	return measured
}
