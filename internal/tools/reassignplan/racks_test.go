package reassignplan

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// twoSites has odd brokers in rack b and even ones in rack a. The 24 partitions of
// pay have two replicas in each, on brokers 1 to 6.
func twoSites(brokers kafka.BrokerID) *treetest.Builder {
	b := treetest.New()
	for id := range brokers {
		b.Broker(id+1, []string{"b", "a"}[id%2])
	}
	var lists []ids
	for p := range kafka.BrokerID(24) {
		lists = append(lists, ids{1 + p%6, 1 + (p+1)%6, 1 + (p+2)%6, 1 + (p+3)%6})
	}
	b.Topic("pay", lists...)
	return b
}

// count returns how many objects the findings of a name are about.
func count(findings []report.Finding, name string) (n int) {
	for _, f := range findings {
		if f.Name == name {
			n += max(1, len(f.All))
		}
	}
	return n
}

func TestPlannerRehearsalAndDoctorAgreeOnRacks(t *testing.T) {
	unevenTopics := func(tree *zkmeta.Tree) int {
		r, err := doctor.Check(t.Context(), tree, doctor.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return count(r.Findings, "uneven-racks")
	}
	mend := Goals{Balance: placement.Options{Racks: true}}
	for name, c := range map[string]struct {
		brokers kafka.BrokerID
		goals   Goals
		want    string // partitions that the planner and the rehearsal warn of, topics that doctor reports
	}{
		"more brokers":      {8, Goals{Balance: replicas}, "0 0 0"},
		"five replicas":     {6, Goals{Factor: 5}, "0 0 0"},
		"from scratch":      {7, Goals{Balance: placement.Options{FromScratch: true}}, "0 0 0"},
		"two left in a":     {6, Goals{Decommission: ids{6}}, "0 0 0"},
		"one left in a":     {6, Goals{Decommission: ids{4, 6}}, "24 24 1"},
		"racks are ignored": {6, Goals{Decommission: ids{4, 6}, IgnoreRacks: true}, "0 24 1"},
	} {
		t.Run(name, func(t *testing.T) {
			tree := twoSites(c.brokers).Tree
			r := generate(t, tree, c.goals)
			done := execute(t, tree, r.Folder.All.Moves)
			equal(t, c.want, count(r.Findings, "uneven-spread"), count(done.Findings, "uneven-racks"), unevenTopics(done.After))
			if moves := generate(t, done.After, mend).Folder.All.Moves; len(moves) > 0 {
				equal(t, "24 0", len(moves), unevenTopics(execute(t, done.After, moves).After))
			}
		})
	}
}

func TestRackWithTooFewBrokers(t *testing.T) {
	b := treetest.New()
	for id, rack := range []string{"a", "a", "a", "b"} {
		b.Broker(kafka.BrokerID(id+1), rack)
	}
	b.Topic("pay", ids{1, 2, 3, 4})
	found(t, generate(t, b.Tree, Goals{Balance: placement.Options{Racks: true}}), "uneven-spread", "pay-0", "3+1")
	equal(t, "0", count(generate(t, b.Tree, Goals{Balance: placement.Options{Leaders: true}}).Findings, "uneven-spread"))

	b.Broker(5, "c")
	b.Topic("pay", ids{1, 4, 5})
	found(t, generate(t, b.Tree, Goals{Decommission: ids{5}}), "uneven-spread", "pay-0", "2+1+0")
}

func TestSmallerSiteCarriesMore(t *testing.T) {
	r := generate(t, twoSites(7).Tree, Goals{Balance: replicas})
	equal(t, "[12 12 12 12 16 16 16]", sorted(loads(r)))
	found(t, r, "uneven-racks", "broker 2", "all 24 partitions on only 3 brokers")
}
