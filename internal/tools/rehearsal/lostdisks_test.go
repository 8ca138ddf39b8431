package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestWipeKnowsTheGuard(t *testing.T) {
	dedicated := func(g *treetest.Builder) { g.Controller(1000) }
	guard := func(on bool) Options {
		return asked(func(c *brokermeta.Cluster) { c.GuardsLostDisks = brokermeta.Known(on) })
	}
	lastInSync := given(append(offline, dedicated)...)
	for name, c := range map[string]struct {
		options           Options
		finding, destroys string
		unknown           bool
	}{
		"on":      {guard(true), "would-wait-for-records", "{}", false},
		"off":     {guard(false), "would-erase-records", "{log-0:erased}", false},
		"unknown": {asked(), "would-erase-records", "{log-0:erased}", true},
	} {
		t.Run(name, func(t *testing.T) {
			r := run(t, lastInSync, Wipe{ids{12}}, c.options)
			found(t, r, "error "+c.finding+" log-0")
			equal(t, c.destroys, r.Destroys)
			if strings.Contains(text(r.NotChecked), "guards against lost disks") != c.unknown {
				t.Errorf("not checked: %v", r.NotChecked)
			}
		})
	}
	found(t, run(t, given(dedicated), Wipe{ids{12}}, guard(true)))
	equal(t, "{solo-0:erased}", run(t, given(dedicated, solo(12)), Wipe{ids{12}}, guard(true)).Destroys)
}

// The copy's controller would elect broker 12 at once, so that no election seems to be left.
func TestAPartitionThatTheGuardMayKeepOfflineIsNotChecked(t *testing.T) {
	guardOff := asked(func(c *brokermeta.Cluster) { c.GuardsLostDisks = brokermeta.Known(false) })
	for name, c := range map[string]struct {
		edits   []edit
		options Options
		want    bool
	}{
		"it may wait":        {[]edit{underRun, state(log0, -1, 12)}, asked(), true},
		"no guard":           {[]edit{underRun, state(log0, -1, 12)}, guardOff, false},
		"Kafka's controller": {[]edit{state(log0, -1, 12)}, asked(), false},
		"the member is down": {append(offline, underRun), asked(), false},
	} {
		r := run(t, given(c.edits...), Wipe{ids{13}}, c.options)
		if got := strings.Contains(text(r.NotChecked), "keeps log-0 offline"); got != c.want {
			t.Errorf("%s: not checked: %v", name, r.NotChecked)
		}
	}
}
