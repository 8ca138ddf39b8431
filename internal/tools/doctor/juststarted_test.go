package doctor

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// After a power failure, slow brokers register long before they have worked off the controller's requests.
func TestWaitingComesFirstAfterAStart(t *testing.T) {
	inZnodes := map[string]func(tree){"election-overdue": func(g tree) { g.State("pay", 0, -1, 11) }, "under-replicated": tree.lag13}
	for _, name := range []string{"election-overdue", "under-replicated", "broker-out-of-date", "broker-without-metadata",
		"broker-unreachable", "leader-not-serving", "controller-not-heard", "views-differ"} {
		s := answerScenario{znodes: inZnodes[name]}
		if s.znodes == nil {
			s = answerScenarios[slices.IndexFunc(answerScenarios, func(s answerScenario) bool { return strings.HasPrefix(s.want, "e "+name+"|") })]
		}
		for age, wantWait := range map[time.Duration]bool{59 * time.Second: true, time.Minute: false} {
			g, o := healthy(), Options{}
			s.stage(g, &o)
			o.Now = func() time.Time { return time.UnixMilli(treetest.Mtime).Add(age) }
			findings := mustCheck(t, g.Tree, o).Findings
			step := findings[slices.IndexFunc(findings, func(f report.Finding) bool { return f.Name == name })]
			if text := formatCases("Do this", "", step); wantWait && strings.Contains(text, "zkcontroller zk") {
				t.Errorf("%s has a repair after %v:\n%s", name, age, text)
			}
			first := step.Remedy[0]
			if waits := strings.HasPrefix(first.Do, "wait a minute") && first.Actions == nil && first.Rerun; waits != wantWait {
				t.Errorf("%s after %v begins with: if %s: %s", name, age, first.If, first.Do)
			}
		}
	}
}

func TestNoElectionWhileAnOldBrokerHasNotHeardOfANewOne(t *testing.T) {
	g, o := healthy(), Options{}
	answerScenario{
		znodes: func(g tree) {
			g.edit(zkpaths.BrokerPath(13), func(z *zkmeta.Znode) { z.Stat.Mtime += time.Hour.Milliseconds() })
		},
		brokers: func(a answers) {
			a.views(nil)
			old := a.Broker(12)
			old.Peers = slices.DeleteFunc(slices.Clone(old.Peers), func(p brokermeta.Peer) bool { return p.ID == 13 })
		},
	}.stage(g, &o)
	o.Now = func() time.Time { return time.UnixMilli(treetest.Mtime).Add(time.Hour) }
	expectText(t, mustCheck(t, g.Tree, o), "broker-out-of-date", "broker 13 has just started")
}
