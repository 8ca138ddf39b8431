package timeline

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A Selection reads forward and a Ring backward, and both must find the same announcements.
func TestAnnouncementsOfAScope(t *testing.T) {
	changed := func(at int) *Event { return expanding(at, eventlog.Proposal{Clocks: changedAt(at)}) }
	with := func(e *Event, change func(*Event)) *Event {
		change(e)
		return e
	}
	naming := func(tp kafka.TopicPartition) *Event {
		return with(announcing(10, 0, 5), func(e *Event) {
			e.Announcement.Changes, e.Announcement.Batch.Partitions = 1, []kafka.TopicPartition{tp}
		})
	}
	old := func(at int) *Event { return with(announcing(at, 0, 0), func(e *Event) { e.Announcement.Batch = nil }) }
	ofBroker2 := func(at int) *Event { return with(announcing(at, 0, 5), func(e *Event) { e.Announcement.Broker = 2 }) }
	for name, tc := range map[string]struct {
		events []*Event
		want   []int // the seconds of the announcements
	}{
		"it names the partition":   {[]*Event{naming(orders0)}, []int{10}},
		"it names another":         {[]*Event{naming(kafka.TopicPartition{Topic: "other"})}, nil},
		"a large batch":            {[]*Event{changed(2), announcing(10, 0, 5), announcing(20, 10, 15)}, []int{10}},
		"of another partition":     {[]*Event{with(changed(2), func(e *Event) { e.ISR.Partition = 1 }), announcing(10, 0, 5)}, nil},
		"of another leader":        {[]*Event{with(changed(2), func(e *Event) { e.ISR.Broker = 2 }), announcing(10, 0, 5)}, nil},
		"other leaders in between": {[]*Event{changed(2), ofBroker2(7), ofBroker2(8), announcing(10, 0, 5)}, []int{10}},
		"a refused proposal":       {[]*Event{expanding(2, eventlog.Proposal{Result: "refused"}), announcing(10, 0, 5)}, nil},
		"during the last batch":    {[]*Event{changed(11), announcing(12, 0, 5), announcing(20, 10, 15)}, []int{20}},
		"a restart lost the batch": {[]*Event{changed(2), announcing(20, 10, 15)}, nil},
		"an old log":               {[]*Event{with(changed(2), func(e *Event) { e.ISR.Proposal = nil }), old(10), old(20)}, []int{10}},
	} {
		s, ring := Selection{Filter: Filter{Scope: ScopeOf(orders0)}}, NewRing()
		var selected, found []int
		for _, e := range tc.events {
			s.Add(*e)
			e.RingSeq = ring.Add(*e)
			if ring.Announces(e, s.Scope) {
				found = append(found, e.Time.Second())
			}
		}
		for _, e := range s.Take() {
			if e.Announcement != nil {
				selected = append(selected, e.Time.Second())
			}
		}
		if !slices.Equal(selected, tc.want) || !slices.Equal(found, tc.want) {
			t.Errorf("%s: the selection has %v and the ring %v, want %v", name, selected, found, tc.want)
		}
	}
}
