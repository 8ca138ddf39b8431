package elector_test

import (
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/controller/internal/elector"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func controllerNode(kraftEpoch int32) zkpaths.Node {
	data := zkpaths.EncodeController(zkpaths.ControllerNode{Broker: holderID, KRaftEpoch: kraftEpoch})
	return zkpaths.Node{Data: data, Stat: zkpaths.Stat{Czxid: 100}}
}

// Two candidates that tried again would depose each other forever. One that gives up says so, once.
func TestAttemptThatHasEndedNeverDeposes(t *testing.T) {
	broker, kraft, garbage := controllerNode(zkpaths.NoKRaftEpoch), controllerNode(0), zkpaths.Node{Data: []byte("{")}
	steps := []struct {
		name        string
		ends, warns bool
		take        func(*elector.Takeover) (deposes bool)
	}{
		{"broker", false, false, func(a *elector.Takeover) bool { return a.Targets(broker) }},
		{"broker at the claim", false, false, func(a *elector.Takeover) bool { return a.MayDepose(broker) }},
		{"KRaft", true, true, func(a *elector.Takeover) bool { return a.Targets(kraft) }},
		{"KRaft at the claim", true, true, func(a *elector.Takeover) bool { return a.MayDepose(kraft) }},
		{"garbage", true, true, func(a *elector.Takeover) bool { return a.Targets(garbage) }},
		{"elected", true, false, func(a *elector.Takeover) bool {
			a.Elected()
			return false
		}},
		{"refused", true, true, func(a *elector.Takeover) bool {
			a.Refuse()
			return false
		}},
	}
	log := logging.Discard(logrus.WarnLevel)
	hook := test.NewLocal(log)
	for path := range choices.All() {
		wanted := path.Pick(2) == 1
		a, pending := elector.NewTakeover(wanted, 0, problem.NewReporter(log, new(logging.Repeats)), log), wanted
		var names []string
		for range 3 {
			step := steps[path.Pick(len(steps))]
			names = append(names, step.name)
			warns := pending && step.warns
			pending = pending && !step.ends

			hook.Reset()
			deposes := step.take(a)
			if deposes != pending || a.Pending() != pending || (len(hook.Entries) > 0) != warns {
				t.Fatalf("wanted %t, after %q: deposes %t, pending %t, %d warnings", wanted, names, deposes, a.Pending(), len(hook.Entries))
			}
		}
	}
}
