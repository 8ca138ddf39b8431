package sim

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Each event that a watch can cause ends with an error, a problem or a result, also on standby and while it is held.
func TestEveryWatchEndsWithAnOutcome(t *testing.T) {
	seen := map[string]bool{}
	for seed := int64(8); seed <= 13; seed++ { // in the last two, events are held behind one that already waits
		c := newChaos(t, seed, optionsOf(seed))
		c.w.recorder = func(ev events.Event, r record.Record) {
			if r.Result != nil {
				seen[r.Event] = true
			}
			if why := wrongOutcome(ev, r); why != "" {
				t.Fatalf("seed %d: %s %s: %+v", seed, r.Event, why, r)
			}
		}
		c.run()
	}
	for _, row := range listeners.Paths {
		if !seen[row.Event] && row.Pattern != zkpaths.LogDirNotifications { // no log directory fails in these runs
			t.Errorf("no %s has had a result", row.Event)
		}
	}
}

// wrongOutcome returns what is wrong with the way an event has ended, or "".
func wrongOutcome(ev events.Event, r record.Record) string {
	_, isRequest := ev.(events.Request) // ElectLeaders has the name of a watch's event
	watched := !isRequest && slices.ContainsFunc(listeners.Paths, func(row listeners.Path) bool { return row.Event == r.Event })
	answered := r.Error != "" || slices.ContainsFunc(r.Problems, func(p problem.Problem) bool { return !p.Ended })
	isResult := func(p problem.Problem) bool {
		return p.Outcome == problem.Done || p.Outcome == problem.NothingToDo
	}
	switch {
	case slices.ContainsFunc(r.Problems, isResult):
		return "has a result among its problems"
	case r.Result == nil && watched && !answered:
		return "has no outcome"
	case r.Result == nil:
		return ""
	case answered || !watched:
		return "has a result too many"
	case r.Result.Outcome == problem.Done:
		return ""
	case r.Result.Outcome != problem.NothingToDo || r.Result.Reason == "":
		return "has an incomplete result"
	case len(r.Transitions)+len(r.Requests) > 0:
		return "had something to do after all"
	}
	return ""
}
