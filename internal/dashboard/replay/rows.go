package replay

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// row is what one step tells of a controller's event: transitions of one kind, a change of the state znode, a
// transition with its change, the writes of one call, or requests.
type row struct {
	order    int
	moved    []transition.Step
	change   *timeline.Change
	writes   []timeline.Write
	requests []timeline.Request
}

// rowsOf returns the rows of an event in their order. Without that, each of the event's lists keeps its own.
func (t *builder) rowsOf(e *event) (rows []row) {
	var all []row
	last := 0 // the packed rows of a large event have no order, but come after those that have one
	for _, s := range e.steps {
		all, last = append(all, row{order: s.Order, moved: []transition.Step{s}}), s.Order
	}
	for i, c := range e.changes {
		last = max(last, c.Order)
		all = append(all, row{order: cmp.Or(c.Order, last), change: &e.changes[i]})
	}
	for _, w := range e.Writes {
		last = max(last, w.Order)
		all = append(all, row{order: cmp.Or(w.Order, last), writes: []timeline.Write{w}})
	}
	for _, r := range e.Requests {
		if t.isShown(e, r) {
			all = append(all, row{order: r.Order, requests: []timeline.Request{r}})
		}
	}
	slices.SortStableFunc(all, func(a, b row) int { return cmp.Compare(a.order, b.order) })
	for _, r := range all {
		if len(rows) == 0 || !rows[len(rows)-1].join(r) {
			rows = append(rows, r)
		}
	}
	return rows
}

// join adds the next row to r, if one sentence can tell both.
func (r *row) join(next row) bool {
	switch {
	case r.requests != nil && next.requests != nil:
		r.requests = append(r.requests, next.requests...)
	case r.writes != nil && next.writes != nil && r.order == next.order:
		r.writes = append(r.writes, next.writes...)
	case r.moved != nil && r.change != nil:
		return false
	case r.moved != nil && next.moved != nil && r.moved[0].Kind == next.moved[0].Kind && r.moved[0].OfReplica():
		r.moved = append(r.moved, next.moved...)
	case r.moved != nil && next.change != nil && isElection(r.moved[0], next.change):
		r.change = next.change
	case r.change != nil && next.moved != nil && r.change.Cause == timeline.CauseReplicaOffline && next.moved[0].To == statemachine.OfflineReplica.String():
		r.moved = next.moved
	default:
		return false
	}
	return true
}

// isElection reports whether c is the write that a transition has made.
func isElection(s transition.Step, c *timeline.Change) bool {
	others := []string{timeline.CauseReplicaOffline, timeline.CauseAlterPartition, timeline.CauseEpochBump, timeline.CauseFollowerLeftOut}
	return s.To == statemachine.OnlinePartition.String() && s.Cause == "" && !slices.Contains(others, c.Cause)
}

// isShown leaves out the requests that name only other partitions, unless the event is only about those.
func (t *builder) isShown(e *event, r timeline.Request) bool {
	return t.follows == nil || len(r.Named) == 0 || slices.Contains(r.Named, t.follows.String()) ||
		len(e.changes)+len(e.steps) == 0 && e.shown && !t.anyRequestNames(e)
}

func (t *builder) anyRequestNames(e *event) bool {
	return slices.ContainsFunc(e.Requests, func(r timeline.Request) bool { return slices.Contains(r.Named, t.follows.String()) })
}

// carries reports whether a request has the followed partition, and whether that is known. A large request names no
// partition, so there it follows from the state in which the event has left the broker's replica.
func (t *builder) carries(r timeline.Request) (carries, known bool) {
	state := t.replicas[r.To]
	serves := state == statemachine.OnlineReplica.String() || state == statemachine.NewReplica.String()
	switch {
	case t.follows == nil:
		return false, true
	case len(r.Named) == r.Omitted:
		return slices.Contains(r.Named, t.follows.String()), true
	case len(t.event.changes)+len(t.event.steps) == 0:
		return false, true
	case state == "":
		return false, false
	}
	return serves != (r.Kind == control.StopReplicaKey.String()), true
}

// isShownWrite leaves out the znodes of other topics, and the folder of our own notes.
func (t *builder) isShownWrite(w timeline.Write) bool {
	topic := topicOf(w.Path)
	return w.Path != pending.DeletionNotes && (topic == "" || t.follows == nil || topic == t.follows.Topic)
}
