package deletion

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
)

// What the markers in /admin/delete_topics ask for.

// SplitMarkers returns the names of markers whose topics are known, and of those whose topics do not exist. The marker
// of an unreadable topic is in neither list, so it waits.
func (m *Manager) SplitMarkers(names []string) (known, unknown []string) {
	for _, name := range names {
		switch {
		case m.State.Topic(name) != nil:
			known = append(known, name)
		case !m.Damage.TopicUnusable(name):
			unknown = append(unknown, name)
		}
	}
	return known, unknown
}

// ResultOfMarkers returns the result for a listing of markers. Call it before their known topics are queued.
func (m *Manager) ResultOfMarkers(names, known []string) outcome.Result {
	isNew := func(name string) bool { return !m.State.Queued(name) }
	switch {
	case slices.ContainsFunc(known, isNew):
		return outcome.Done
	case len(known) > 0:
		return outcome.NothingToDo("the marked topics are already being deleted")
	case len(names) > 0:
		return outcome.NothingToDo("the marked topics are missing or unreadable")
	}
	return outcome.NothingToDo("no marker is left")
}
