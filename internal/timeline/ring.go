package timeline

import (
	"cmp"
	"iter"
	"slices"
	"sort"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/replay"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	ringEvents = 100_000
	ringBytes  = 56_000_000 // leaves an eighth of 64 MB for the allocator's rounding
)

// Ring keeps the latest events of a process in memory. It is safe for concurrent use.
//
// A returning broker causes an event for each ISR that it joins. So that these cannot displace the elections
// that came before, events that changed a leader have a queue of their own. The larger queue loses its oldest.
type Ring struct {
	started             time.Time
	maxEvents, maxBytes int

	mu                sync.Mutex
	elections, others queue
	last              uint64
	roster            roster
}

type queue struct {
	items []*Kept
	bytes int
}

// Kept is an event in a Ring. It never changes.
type Kept struct {
	event   Event // without Changes and the text of its cause
	changes packed
	bytes   int
}

// NewRing returns a ring for 100 000 events or 64 MB, whichever is less.
func NewRing() *Ring { return &Ring{started: time.Now(), maxEvents: ringEvents, maxBytes: ringBytes} }

// Started returns when the ring was made. Its events are numbered from then on.
func (r *Ring) Started() time.Time { return r.started }

func (r *Ring) put(k *Kept, election bool) {
	const fixed, perRequest = 640, 56 // a Kept with its Cause; a Request
	e := &k.event
	k.bytes = fixed + k.changes.bytes + perRequest*len(e.Requests) + 8*len(e.Brokers) + len(e.Because) + len(e.Error)
	if e.Cause != nil {
		k.bytes += len(e.Cause.Path)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.last++
	e.RingSeq = r.last
	q := &r.others
	if election {
		q = &r.elections
	}
	q.items, q.bytes = append(q.items, k), q.bytes+k.bytes
	for r.elections.bytes+r.others.bytes > r.maxBytes {
		r.drop(r.elections.bytes > r.others.bytes)
	}
	if len(r.elections.items)+len(r.others.items) > r.maxEvents {
		r.drop(len(r.elections.items) > len(r.others.items))
	}
}

func (r *Ring) drop(election bool) {
	q := &r.others
	if election {
		q = &r.elections
	}
	q.bytes -= q.items[0].bytes
	q.items[0], q.items = nil, q.items[1:]
}

// After returns up to limit events whose RingSeq is above seq, in order, and the highest RingSeq so far.
func (r *Ring) After(seq uint64, limit int) (page []*Kept, last uint64) {
	r.mu.Lock()
	for _, items := range [][]*Kept{r.elections.items, r.others.items} {
		items = items[sort.Search(len(items), func(i int) bool { return items[i].event.RingSeq > seq }):]
		page = append(page, items[:min(limit, len(items))]...)
	}
	last = r.last
	r.mu.Unlock()
	slices.SortFunc(page, func(a, b *Kept) int { return cmp.Compare(a.event.RingSeq, b.event.RingSeq) })
	return page[:min(limit, len(page))], last
}

// Event returns the event without its changes.
func (k *Kept) Event() Event {
	e := k.event
	e.addCause()
	return e
}

// Changes yields the event's changes within a scope. Each is valid only until the next.
func (k *Kept) Changes(s Scope) iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		for c := range k.changes.all {
			if s.has(c.name()) && !yield(c) {
				return
			}
		}
	}
}

// ISRChanged adds a leader's report.
func (r *Ring) ISRChanged(c replay.ISRChange) {
	e := isrEvent(&c, FromAdmin)
	var p packer
	p.add(&e.Changes[0])
	e.Changes = nil
	r.put(&Kept{event: e, changes: p.take()}, false)
}

// Observer returns the observer of one controller. It calls brokers, on the event loop, for the registered brokers.
func (r *Ring) Observer(run string, id kafka.BrokerID, brokers func() []kafka.Broker) controller.DecisionObserver {
	return &observer{ring: r, run: run, id: id, brokers: brokers}
}

type observer struct {
	ring    *Ring
	run     string
	id      kafka.BrokerID
	brokers func() []kafka.Broker
	epoch   int32 // in which it was last active

	// Of the current event.
	packer   packer
	omitted  int
	election bool
}

func (o *observer) Decided(d controller.Decision) {
	if o.packer.bytes > o.ring.maxBytes*2/5 { // an event must fit its queue's half
		o.omitted++
		return
	}
	c := changeOf(&d)
	o.election = o.election || c.movesLeader()
	o.packer.add(&c)
}

func (o *observer) Handled(rec controller.Record) {
	changes := o.packer.take()
	switch rec.Event {
	case events.Inspect{}.Name(), events.Describe{}.Name(), events.ListReassignments{}.Name():
		if changes.bytes == 0 && len(rec.Requests) == 0 {
			return // polling must not fill the ring
		}
	}
	k := &Kept{event: eventOf(&rec, FromAdmin, o.run, o.id), changes: changes}
	for i, r := range k.event.Requests {
		k.event.Requests[i] = Request{Kind: r.Kind, To: r.To, Omitted: r.Omitted + len(r.Partitions)}
	}
	if listsBrokers(&rec, o.epoch) {
		o.epoch = rec.Epoch
		now := map[kafka.BrokerID]int64{}
		for _, b := range o.brokers() {
			now[b.ID] = int64(b.Epoch)
		}
		o.ring.mu.Lock()
		o.ring.roster.update(&k.event, now)
		o.ring.mu.Unlock()
	}
	k.event.Omitted = o.omitted
	o.ring.put(k, o.election)
	o.omitted, o.election = 0, false
}
