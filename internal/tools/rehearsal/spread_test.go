package rehearsal

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// inTurn returns n replica lists, which repeat the given ones.
func inTurn(n int, lists ...ids) []ids { return slices.Repeat(lists, n)[:n] }

// rehearsePay gives the first partitions of pay other replicas, on brokers 0 to 3.
func rehearsePay(t *testing.T, from, to, otherTopic []ids) *Report {
	g := treetest.New()
	for id := range kafka.BrokerID(4) {
		g.Broker(id, "")
	}
	g.Controller(0)
	g.Topic("pay", from...)
	if otherTopic != nil {
		g.Topic("log", otherTopic...)
	}
	var c Reassign
	for i, list := range to {
		c.Moves = append(c.Moves, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "pay", Partition: int32(i)}, Replicas: list})
	}
	return run(t, g.Tree, c, Options{})
}

func TestConcentratedLeaders(t *testing.T) {
	single, triple := inTurn(50, ids{0}, ids{1}, ids{2}), inTurn(30, ids{0, 1, 2}, ids{1, 2, 0}, ids{2, 0, 1})
	for name, c := range map[string]struct {
		from, to, otherTopic []ids
		want                 string
	}{
		"more replicas, all in one order": {from: single, to: inTurn(50, ids{0, 1, 2}), want: "50 of the 50 partitions in the plan's topics, up from 17"},
		"two replicas in one order":       {from: single, to: inTurn(50, ids{0, 1}), want: "50 of the 50"},
		"only the followers vary":         {from: single, to: inTurn(50, ids{0, 1, 2}, ids{0, 2, 1}), want: "50 of the 50"},
		"reordered into one order":        {from: triple, to: inTurn(30, ids{0, 1, 2}), want: "30 of the 30"},
		"beside a large topic":            {from: single, to: inTurn(50, ids{0, 1, 2}), otherTopic: inTurn(400, ids{0}, ids{1}, ids{2}, ids{3}), want: "50 of the 50"},

		"balanced":               {from: single[:30], to: triple},
		"one partition":          {from: []ids{{1, 0}, {0, 1}, {0, 2}, {0, 3}, {0, 1}}, to: []ids{{0, 1}}},
		"decommission":           {from: triple, to: inTurn(30, ids{0, 1}, ids{1, 0}, ids{0, 1})},
		"down to one broker":     {from: single, to: inTurn(50, ids{0})},
		"demotion":               {from: triple, to: inTurn(30, ids{0, 1, 2}, ids{1, 0, 2}, ids{0, 1, 2})},
		"demotion of one of two": {from: inTurn(30, ids{0, 1}, ids{1, 0}), to: inTurn(30, ids{0, 1})},
		"demotion of two":        {from: triple, to: inTurn(30, ids{0, 1, 2}, ids{0, 1, 2}, ids{0, 2, 1})},
		"its rollback":           {from: inTurn(30, ids{0, 1, 2}, ids{1, 0, 2}), to: triple},
		"concentrated before":    {from: inTurn(50, ids{0}), to: inTurn(50, ids{0, 1, 2})},
		"evens out the cluster":  {from: triple, to: inTurn(30, ids{0, 1, 2}), otherTopic: inTurn(60, ids{1}, ids{2})},
	} {
		t.Run(name, func(t *testing.T) {
			r := rehearsePay(t, c.from, c.to, c.otherTopic)
			var want []string
			if c.want != "" {
				want = []string{"warning concentrated-leaders broker 0: " + c.want}
			}
			found(t, r, want...)
			if !strings.HasPrefix(r.Says, "safe") || r.Exit != report.OK {
				t.Errorf("exit %s: %s", r.Exit, r.Says)
			}
		})
	}
}

func TestPlanPrintsEachBrokersShare(t *testing.T) {
	r := rehearsePay(t, inTurn(6, ids{0}, ids{1}, ids{2}), inTurn(6, ids{0, 1, 2}), []ids{{3}})
	var out strings.Builder
	if err := r.Print(&out, report.Style{}); err != nil {
		t.Fatal(err)
	}
	const want = `
BROKER  REPLICAS  LEADERS
0       2 -> 6    2 -> 6
1       2 -> 6    2 -> 0
2       2 -> 6    2 -> 0
3       0         0

`
	if !strings.Contains(out.String(), want) {
		t.Errorf("got\n%s\nwant%s", &out, want)
	}
}
