package failover

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A broker that is registered but does not answer holds up the end of a topic for a while, not
// forever; one that goes away holds up nothing.
func TestSilentBroker(t *testing.T) {
	const silent = 5 // it does not host the topic
	for what, ends := range map[string]func(*play){
		"it stays silent": func(p *play) { p.w.Advance(10 * time.Second) },
		"it goes":         func(p *play) { p.w.Kill(silent) },
		"it returns":      func(p *play) { must(t, p.w.Bounce(silent)); clear(p.w.Mute) },
		"it answers":      func(p *play) { clear(p.w.Mute) },
	} {
		t.Run(what, func(t *testing.T) {
			var open []bool
			look := func(p *play) {
				_, code := p.w.ZK.Tree.Exists(zkserver.Who{}, zkpaths.TopicPath("t"))
				open = append(open, code == zkserver.OK)
			}
			p, err := run(scenario{before: topic("t", ids("1,2")), steps: do{
				func(p *play) { p.w.Mute[silent] = true }, deletion("t"),
				look, func(p *play) { p.w.Advance(500 * time.Millisecond) }, look, ends, look,
			}}, kafka.V3_9IV0, 0)
			must(t, err)
			if !open[0] || !open[1] || open[2] {
				t.Errorf("put off at once, half a second later, and then: %v\n  %s", open, strings.Join(p.log, "\n  "))
			}
			if bad := p.w.Violations(); len(bad) > 0 {
				t.Error(bad)
			}
		})
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
