package doctor

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestISRsThatNeedTheControllersListener(t *testing.T) {
	features := func(g tree) { g.text("/feature", `{"version":2,"status":1,"features":{}}`) }
	for name, c := range map[string]struct {
		controller kafka.BrokerID
		protocol   func(tree)
		named      bool
	}{
		"dedicated":                      {1000, features, true},
		"dedicated, with topic ids":      {1000, func(g tree) { g.identify("log", someID); g.identify("pay", "AAAAAAAAAAAAAAAAAAAAMw") }, true},
		"dedicated, leaders write ISRs":  {1000, func(tree) {}, false},
		"the controller is a broker too": {11, features, false},
	} {
		t.Run(name, func(t *testing.T) {
			g := healthy()
			g.Controller(c.controller)
			c.protocol(g)
			expect(t, mustCheck(t, g.Tree, Options{}), "") // the znodes do not show whether it has a listener
			g.lag13()
			r := mustCheck(t, g.Tree, Options{})
			f := r.Findings[0]
			if named := strings.Contains(f.Says, "controller 1000") && strings.Contains(f.Remedy[1].Do, "--listener"); f.Name != "under-replicated" || named != c.named {
				t.Errorf("the listener is named: %t\n%s", named, printed(t, r, true))
			}
			if c.named && f.Evidence[len(f.Evidence)-1].Path != zkpaths.Controller {
				t.Errorf("evidence: %v", f.Evidence)
			}
		})
	}
}

// The controller may remember that the file of a broker that is down allows unclean elections.
func TestUnseenFileStillCountsAsADanger(t *testing.T) {
	g, o := healthy(), Options{}
	g.Controller(1000)
	g.onePartition("pair", "14,15", -1, 15)
	o.Seen = ids{14}
	answerScenario{brokers: func(a answers) { a.setting("unclean.leader.election.enable", "true") }}.stage(g, &o)
	r := mustCheck(t, g.Tree, o)
	i := slices.IndexFunc(r.Findings, func(f report.Finding) bool { return f.About == "broker 14" })
	if i < 0 || strings.HasPrefix(r.Findings[i].Remedy[0].Do, plainStart) {
		t.Errorf("broker 14 could be elected uncleanly:\n%s", printed(t, r, true))
	}
}
