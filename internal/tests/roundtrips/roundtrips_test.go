package roundtrips

import (
	"fmt"
	"maps"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

const small, large = 10, 10_000

func TestRoundTrips(t *testing.T) {
	for i, row := range table {
		t.Run(row.name, func(t *testing.T) {
			check(t, row.scenario, small, row.small)
			if i%sampling.Every(10) == 0 {
				check(t, row.scenario, large, row.large)
			}
		})
	}
}

// withoutRow gives the reason for each event type that no row reaches.
var withoutRow = map[string]string{
	"Expire":         "its handler does not use ZooKeeper",
	"deletionRetry":  "it repeats a deletion that ZooKeeper refused",
	"disksDescribed": "it is the rest of a broker's start, which BrokerChange's rows measure",
	"disksOverdue":   "its handler does not use ZooKeeper",
}

func TestEveryEventHasARow(t *testing.T) {
	reached := map[reflect.Type]bool{}
	for _, row := range table {
		maps.Copy(reached, play(t, row.scenario, small).events)
	}
	for name, event := range controller.EventTypes() {
		switch _, excused := withoutRow[name]; {
		case !reached[event] && !excused:
			t.Errorf("no row measures the event %s: add one to counts_test.go, or a reason to withoutRow", name)
		case reached[event] && excused:
			t.Errorf("a row measures the event %s: remove it from withoutRow", name)
		}
	}
}

func check(t *testing.T, scenario func(*rig), size int, want counts) {
	t.Run(fmt.Sprint(size), func(t *testing.T) {
		got := play(t, scenario, size)
		if got.counts != want {
			t.Errorf("round trips {waited, total}: got {%d, %d}, want {%d, %d} as in counts_test.go", got.waited, got.total, want.waited, want.total)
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
