package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const payMarker = "/admin/delete_topics/pay"

// mark asks for the deletion of pay some time before the last write to the tree.
func (g tree) mark(ago time.Duration) {
	g.Set(payMarker, nil)
	g.edit(payMarker, func(z *zkmeta.Znode) { z.Stat.Mtime -= ago.Milliseconds() })
}

func TestDeletionsThatDoNotEnd(t *testing.T) {
	const overdue, moving = "e deletion-overdue|" + payMarker + "|1h0m0s", "e deletion-during-move|" + payMarker + "|pay-0"
	later := func(d time.Duration) func() time.Time {
		return func() time.Time { return time.UnixMilli(treetest.Mtime).Add(d) }
	}
	for name, c := range map[string]struct {
		change func(tree)
		now    func() time.Time
		want   string
	}{
		"fresh":                  {func(g tree) { g.mark(time.Minute) }, later(time.Minute), ""},
		"old":                    {func(g tree) { g.mark(time.Hour) }, nil, overdue},
		"old in an idle cluster": {func(g tree) { g.mark(0) }, later(time.Hour), overdue},
		"our clock is behind":    {func(g tree) { g.mark(time.Hour) }, later(-time.Hour), overdue},
		"of unknown age":         {func(g tree) { g.Put(zkmeta.Znode{Path: payMarker}) }, later(time.Hour), ""},
		"moving":                 {func(g tree) { g.Broker(14, "d"); g.moveTo14(); g.mark(time.Hour) }, nil, moving},
		"moving before Kafka 2.4": {func(g tree) {
			g.Broker(14, "d")
			g.text("/brokers/topics/pay", `{"version":1,"partitions":{"0":[14,12,13,11],"1":[12,13,11]}}`)
			g.text(request, `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[14,12,13]}]}`)
			g.mark(0)
		}, nil, moving},
		"a broker is missing": {func(g tree) { g.moveTo14(); g.mark(time.Hour) }, nil, "e deletion-waits|" + payMarker + "|14"},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			c.change(g)
			expect(t, mustCheck(t, g.Tree, Options{Wait: noPause, Now: c.now}), c.want)
		})
	}
}

// Kafka refuses to cancel the move of a topic that is marked for deletion. The remedy must end the move
// in the znodes, and keep every replica in the assignment so that each is deleted.
func TestRemedyForADeletionDuringAMove(t *testing.T) {
	g := healthy()
	g.Broker(14, "d")
	g.moveTo14()
	g.text(request, `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[14,12,13]}]}`)
	g.mark(0)
	remedy := mustCheck(t, g.Tree, Options{}).Findings[0].Remedy[2:] // after asking the brokers, and waiting
	for i, want := range []string{`{"0":[14,12,13,11],"1":[12,13,11]},"adding_replicas":{},"removing_replicas":{}`, "zk delete " + request, "zk delete " + zkpaths.Controller} {
		if !strings.Contains(remedy[i].Run, want) {
			t.Errorf("step %d is %q, want %s", i+1, remedy[i].Run, want)
		}
	}
}
