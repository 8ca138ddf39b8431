package doctor

import (
	"strings"
	"testing"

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
