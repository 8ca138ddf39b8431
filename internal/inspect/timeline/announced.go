package timeline

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file decides whether an announcement concerns a scope. It names only the first partitions of its batch, and in
// an old log none, so the leader's own lines must supply the rest.

// isNamedIn reports whether an announcement names a partition of the scope.
func (s Scope) isNamedIn(a *eventlog.Announcement) bool {
	return a.Batch != nil && slices.ContainsFunc(a.Batch.Partitions, s.has)
}

func namesAll(a *eventlog.Announcement) bool {
	return a.Batch != nil && len(a.Batch.Partitions) >= a.Changes
}

// awaitsAnnouncement reports whether a leader's line in the scope will be announced. Of an old log it assumes so.
func (s Scope) awaitsAnnouncement(c *eventlog.ISRChange) bool {
	return s.has(c.Name()) && (c.Proposal == nil || c.Proposal.Clocks != nil)
}

// includes reports whether an announcement has a change that its leader has reported before. It does not if the change
// came while the announcement was being written.
func includes(a *eventlog.Announcement, c *eventlog.ISRChange) bool {
	return a.Batch == nil || c.Proposal == nil || a.Batch.Covers(c.Proposal.Clocks.LastChange)
}

// batches follows the leaders' lines in the order in which they were written.
type batches struct {
	waiting map[kafka.BrokerID][]*eventlog.ISRChange // in the scope, and not announced yet
}

// add takes each event in turn, and reports whether it is an announcement of only other partitions.
func (b *batches) add(e *Event, s Scope) (outOfScope bool) {
	if s.Topic == "" {
		return false
	}
	if b.waiting == nil {
		b.waiting = map[kafka.BrokerID][]*eventlog.ISRChange{}
	}
	if c := e.ISR; c != nil && s.awaitsAnnouncement(c) {
		b.waiting[c.Broker] = append(b.waiting[c.Broker], c)
	}
	a := e.Announcement
	if a == nil {
		return false
	}
	before := len(b.waiting[a.Broker])
	b.waiting[a.Broker] = slices.DeleteFunc(b.waiting[a.Broker], func(c *eventlog.ISRChange) bool { return includes(a, c) })
	hasLine := len(b.waiting[a.Broker]) < before
	return !hasLine && !s.isNamedIn(a)
}

// Announces reports whether an event of the ring is an announcement of an ISR change within a scope.
func (r *Ring) Announces(e *Event, s Scope) bool {
	a := e.Announcement
	switch {
	case a == nil:
		return false
	case s.isNamedIn(a), namesAll(a):
		return s.isNamedIn(a)
	}
	passed := 0 // announcements of the same leader
	for k := range r.Back(e.RingSeq - 1) {
		earlier := k.Head()
		if c := earlier.ISR; c != nil && c.Broker == a.Broker && s.awaitsAnnouncement(c) && includes(a, c) {
			return true
		}
		if earlier.Announcement == nil || earlier.Announcement.Broker != a.Broker {
			continue
		}
		// The first change of a batch can come while the previous batch is being written. An old log cannot show that.
		passed++
		if passed == 2 || a.Batch == nil {
			break
		}
	}
	return false
}
