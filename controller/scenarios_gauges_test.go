package controller_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// These gauges are ours, and must drop when what they count is gone.
func TestGaugesDropWithTheirCause(t *testing.T) {
	for name, c := range map[string]struct {
		cause, cure string
		raised      func(controller.Gauges) bool
	}{
		"a topic with an unreadable configuration is deleted": {
			"create /config/topics/t x; die 2", "start 2; api delete t", func(g controller.Gauges) bool { return len(g.Damaged) > 0 },
		},
		"the old leader of a move answers": {
			"api reassign t-0=3; mute 2; catchup", "unmute 2", func(g controller.Gauges) bool { return g.EndingMoves },
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New([]string{"empty"})
			if err != nil {
				t.Fatal(err)
			}
			raisedAfter := func(script string) bool {
				t.Helper()
				if _, err := s.Play(strings.ReplaceAll(script, "; ", "\n")); err != nil {
					t.Fatal(err)
				}
				return c.raised(s.World().Active().Controller().Gauges())
			}
			if !raisedAfter("topic t 0=2; " + c.cause) {
				t.Fatal("the gauge is not raised")
			}
			if raisedAfter(c.cure) {
				t.Error("the gauge is still raised")
			}
		})
	}
}

// A new controller finds an unreadable state, which is removed before it can set a watch. It creates the state anew.
func TestUnreadableStateThatIsRemovedUnwatchedLeavesTheGauge(t *testing.T) {
	const state = "/brokers/topics/t/partitions/0/state"
	s, err := scenario.New([]string{"empty", "brokers=1"})
	if err != nil {
		t.Fatal(err)
	}
	out, err := s.Play(strings.Join([]string{
		"topic t 0=1 1=1",
		"set " + state + " x",
		"before 1 get /brokers/topics/t/partitions/1/state | delete " + state,
		"delete /controller",
		"state t-0",
	}, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if damaged := s.World().Active().Controller().Gauges().Damaged; len(damaged) > 0 || !strings.HasPrefix(out, "t-0 L=1 ") {
		t.Errorf("the gauge counts %v, and the state is %s", damaged, out)
	}
}
