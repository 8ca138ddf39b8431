package consumergroup

import (
	"slices"
	"time"
)

// Change is what one request or timeout has done to a Group.
type Change struct {
	Records []Record // to be written as one batch
	Epochs  []NewEpoch
	Due     time.Time // a deadline that it has set, the earliest if there are several; or the zero time

	undo []func()
	size int // of the records, in bytes
}

// NewEpoch is a rise of the group's epoch.
type NewEpoch struct {
	Epoch  int32
	Reason string
}

// Take returns what has changed since the last call.
func (g *Group) Take() Change {
	c := g.change
	g.change = Change{}
	return c
}

// Undo takes back a change whose records the log has refused. It must be the latest one.
func (c Change) Undo() {
	for _, undo := range slices.Backward(c.undo) {
		undo()
	}
}

// begin must come before a change of the group's epochs or resolved patterns.
func (g *Group) begin() {
	epochs, resolved := g.epochs, g.resolved
	g.change.undo = append(g.change.undo, func() { g.epochs, g.resolved = epochs, resolved })
}

// replace is put as a part of the present change.
func (g *Group) replace(id string, m *member) {
	old := g.members[id]
	g.change.undo = append(g.change.undo, func() { g.put(id, old) })
	g.put(id, m)
}

func (g *Group) write(records ...Record) {
	g.change.Records = append(g.change.Records, records...)
	for _, r := range records {
		g.change.size += len(r.Key) + len(r.Value)
	}
}

func (g *Group) dueBy(at time.Time) { g.change.Due = earlier(g.change.Due, at) }

// earlier returns the earlier of two deadlines, of which a zero one is none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
