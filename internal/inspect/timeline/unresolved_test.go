package timeline

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
)

func TestUnresolvedProblemsEndWithTheirTerm(t *testing.T) {
	waits := func(topic string) []problem.Problem {
		return []problem.Problem{{Subject: "deletion of " + topic, Outcome: problem.Waits, Reason: "broker 3 is not registered", Remedy: "start it", Topic: topic, Key: topic}}
	}
	steps := []struct {
		event Event
		want  string // the topics that are unresolved after it
	}{
		{Event{Run: "a", Epoch: 5, Problems: waits("one")}, "one"},
		{Event{Run: "b"}, "one"}, // a standby
		{Event{Run: "a", Epoch: 5, Problems: waits("two")}, "one two"},
		{Event{Run: "a", Epoch: 5, Problems: []problem.Problem{{Key: "one", Ended: true}}}, "two"},
		{Event{Run: "b", Epoch: 6, Problems: waits("three")}, "three"},
		{Event{Run: "a", Epoch: 5, Problems: waits("late")}, "three"}, // it has been deposed
		{Event{Run: "a", Resigned: true}, "three"},
		{Event{Run: "c", Epoch: 1, Problems: waits("four")}, "four"}, // a new cluster
		{Event{Run: "c", Resigned: true}, ""},
	}
	topics := func(all []Unresolved) string {
		var names []string
		for _, u := range all {
			names = append(names, u.Topic)
		}
		return strings.Join(names, " ")
	}
	ring, selection := NewRing(), Selection{}
	for i, s := range steps {
		s.event.Seq, s.event.Time = uint64(i+1), time.Unix(int64(i), 0)
		ring.Add(s.event)
		selection.Add(s.event)
		if got := topics(selection.Unresolved()); got != s.want {
			t.Errorf("after event %d, the selection has %q, want %q", i+1, got, s.want)
		}
	}
	for i, s := range steps {
		if got := topics(ring.Unresolved(uint64(i + 1))); got != s.want {
			t.Errorf("after event %d, the ring had %q, want %q", i+1, got, s.want)
		}
	}
}

func TestClearanceSaysWhatItIs(t *testing.T) {
	e := Event{Name: controller.Clearance{}.Name(), Controller: 1001, TookOver: true, Cause: &cause.Cause{Process: "cluster checked"}}
	e.addCause()
	if want := "controller 1001 took over: it checked whether it may lead the cluster"; e.Because != want {
		t.Errorf("got %q, want %q", e.Because, want)
	}
}
