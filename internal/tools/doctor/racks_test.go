package doctor

import (
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// inRacks returns a cluster with one broker for each letter, numbered from 1. A space is no rack.
func inRacks(racks string) tree {
	g := tree{treetest.New()}
	for i, rack := range racks {
		g.Broker(kafka.BrokerID(i+1), strings.TrimSpace(string(rack)))
	}
	g.Controller(1)
	return g
}

// unevenRacks returns the severities of the findings of that name.
func unevenRacks(t *testing.T, g tree) (severities string) {
	for _, f := range mustCheck(t, g.Tree, Options{}).Findings {
		if f.Name == "uneven-racks" {
			severities += string(f.Severity)
		}
	}
	return severities
}

func TestUnevenRacks(t *testing.T) {
	const warning, note = string(report.Warning), string(report.Info)
	for name, c := range map[string]struct {
		racks, minISR string
		replicas      ids
		down          kafka.BrokerID
		want          string
	}{
		"even":                        {"aaabbb", "2", ids{1, 2, 4, 5}, 0, ""},
		"a failure stops writes":      {"aaabbb", "2", ids{1, 2, 3, 4}, 0, warning},
		"one rack can acknowledge":    {"aaabbb", "3", ids{1, 2, 3, 4}, 0, warning},
		"one replica is enough":       {"aaabbb", "1", ids{1, 2, 3, 4}, 0, note},
		"a rack is unused":            {"aabc", "2", ids{1, 2, 3}, 0, warning},
		"Kafka does the same":         {"aaaabbb", "2", ids{1, 2, 3, 5}, 0, note},
		"Kafka did, with one more":    {"aaaabbb", "2", ids{1, 2, 3, 5}, 4, note},
		"no better is possible":       {"aaab", "2", ids{1, 2, 3, 4}, 0, ""},
		"a replica's rack is unknown": {"aaabbb", "2", ids{1, 2, 3, 4}, 4, ""},
		"a broker has no rack":        {"aaabbb ", "2", ids{1, 2, 3, 4}, 0, ""},
		"all in one rack":             {"aaabbb", "2", ids{1, 2, 3}, 0, ""},
	} {
		t.Run(name, func(t *testing.T) {
			g := inRacks(c.racks)
			g.Topic("pay", c.replicas)
			g.config("topics/pay", "min.insync.replicas", c.minISR)
			if c.down != 0 {
				g.Topic("other", ids{c.down})
				g.Delete(zkpaths.BrokerPath(c.down))
			}
			if got := unevenRacks(t, g); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestKafkasPlacementIsNoWarning(t *testing.T) {
	notes := 0
	for seed := range sampling.Seeds(60) {
		random := rand.New(rand.NewPCG(seed, 0))
		n, letters, racks := 4+random.IntN(7), 2+random.IntN(2), ""
		var brokers []placement.BrokerRack
		for id := range kafka.BrokerID(n) {
			rack := string("abc"[random.IntN(letters)])
			brokers, racks = append(brokers, placement.BrokerRack{ID: id + 1, Rack: rack, HasRack: true}), racks+rack
		}
		rows, err := placement.AutoAssign(brokers, 3*n, 3+random.IntN(n-2), random.IntN(n), random.IntN(n), 0)
		if err != nil {
			t.Fatal(err)
		}
		g := inRacks(racks)
		g.Topic("pay", slices.SortedFunc(maps.Values(rows), slices.Compare)...)
		g.config("topics/pay", "min.insync.replicas", []string{"2", "3"}[seed%2])
		switch got := unevenRacks(t, g); got {
		case "":
		case string(report.Info):
			notes++
		default:
			t.Fatalf("seed %d: %s for %v in racks %s", seed, got, rows, racks)
		}
	}
	if notes == 0 {
		t.Error("Kafka's placement was always even, so nothing was tested")
	}
}
