package chronicle

import (
	"math"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Chronicle reads a ring. It is safe for concurrent use.
type Chronicle struct {
	ring *timeline.Ring

	scan    sync.Mutex
	scanned uint64 // the last event that Losses has looked at
	losses  []*Line

	mu    sync.Mutex
	large map[uint64]tally // of events with so many changes that counting them for every page would show
}

// New returns the chronicle of a ring.
func New(ring *timeline.Ring) *Chronicle { return &Chronicle{ring: ring, large: map[uint64]tally{}} }

// Filter selects lines. Zero fields select all that had an effect.
type Filter struct {
	timeline.Scope
	Broker *kafka.BrokerID
	Kind   string    // see Kinds
	Until  time.Time // the latest time
	Since  uint64    // the RingSeq before the first event
	// Surroundings adds the events of brokers and controllers to those of the scope.
	Surroundings bool
}

const (
	burstGap    = 2 * time.Second // between the events of one line
	burstEvents = 5000            // a longer burst continues on the next page
)

// Lines returns up to limit lines from the event upTo backwards, and where the next page begins, or 0.
func (c *Chronicle) Lines(f Filter, upTo uint64, limit int) (lines []*Line, next uint64) {
	open, merged := map[string]*Line{}, 0
	for k := range c.ring.Back(upTo) {
		if k.Seq() <= f.Since {
			break
		}
		l, ok := c.line(k, f)
		if !ok {
			continue
		}
		burst := l.burst()
		if f.Kind == "all" {
			burst = ""
		}
		switch later := open[burst]; {
		case merged == burstEvents:
			return lines, k.Seq()
		case burst != "" && later != nil && later.began.Sub(l.Time) < burstGap:
			later.absorb(l)
			merged++
			continue
		case len(lines) == limit:
			return lines, k.Seq()
		case causes[l.Name].kind != "isr" || len(lines) > 0 && causes[lines[len(lines)-1].Name].kind != "isr":
			clear(open) // only the ISR changes of different leaders may interleave
		}
		open[burst], lines = l, append(lines, l)
	}
	return lines, 0
}

// Losses returns the latest events in which partitions lost their leader, oldest first. The caller must not change them.
func (c *Chronicle) Losses() []*Line {
	const kept = 200
	c.scan.Lock()
	defer c.scan.Unlock()
	news, last := c.ring.After(c.scanned, math.MaxInt)
	for _, k := range news {
		if !k.Election() {
			continue
		}
		if l, ok := c.line(k, Filter{Kind: "outage"}); ok && l.Lost() > 0 {
			c.losses = append(c.losses[max(len(c.losses)+1-kept, 0):], l)
		}
	}
	c.scanned = last
	return c.losses
}

// Line returns one event, or false if the ring does not have it.
func (c *Chronicle) Line(seq uint64) (*Line, bool) {
	kept, _ := c.ring.After(seq-1, 1)
	if len(kept) == 0 || kept[0].Seq() != seq {
		return nil, false
	}
	return c.line(kept[0], Filter{Kind: "all"})
}

// Changes returns up to limit changes of an event after skipping some.
func (c *Chronicle) Changes(seq uint64, skip, limit int) (changes []Change, more bool) {
	kept, _ := c.ring.After(seq-1, 1)
	if len(kept) == 0 || kept[0].Seq() != seq {
		return nil, false
	}
	for change := range kept[0].Changes(timeline.Scope{}) {
		if skip--; skip >= 0 {
			continue
		}
		if len(changes) == limit {
			return changes, true
		}
		changes = append(changes, NewChange(change))
	}
	return changes, false
}

// line narrows an event to the filter, and reports whether anything is left.
func (c *Chronicle) line(k *timeline.Kept, f Filter) (*Line, bool) {
	e := k.Event()
	if !f.Until.IsZero() && e.Time.After(f.Until) {
		return nil, false
	}
	ofBroker := f.Broker == nil || slices.Contains(e.Brokers, *f.Broker) || e.Controller == *f.Broker && causes[e.Name].kind == "controller"
	only := f.Broker
	if ofBroker {
		only = nil
	}
	t := c.tally(k, f.Scope, only)
	kind := causes[e.Name].kind
	inScope := f.Topic == "" || touches(&e, f.Scope) || f.Surroundings && (kind == "broker" || kind == "controller" || e.Resigned)
	if len(t.Examples) == 0 && !(ofBroker && inScope) {
		return nil, false
	}
	l := newLine(e, t)
	return l, l.is(f.Kind)
}

// tally counts the changes of an event within a scope and, unless broker is nil, of that broker's partitions.
func (c *Chronicle) tally(k *timeline.Kept, scope timeline.Scope, broker *kafka.BrokerID) tally {
	const large, cached = 200, 2000
	whole := scope.Topic == "" && broker == nil
	c.mu.Lock()
	t, ok := c.large[k.Seq()]
	c.mu.Unlock()
	if ok && whole {
		return t
	}
	t = tally{}
	for change := range k.Changes(scope) {
		if broker == nil || involves(change, *broker) {
			t.add(change)
		}
	}
	if whole && t.total() > large {
		c.mu.Lock()
		defer c.mu.Unlock()
		if len(c.large) == cached {
			clear(c.large)
		}
		c.large[k.Seq()] = t
	}
	return t
}

func involves(c *timeline.Change, id kafka.BrokerID) bool {
	return slices.Contains(c.Replicas, id) || slices.Contains(c.To.ISR, id) || c.From != nil && slices.Contains(c.From.ISR, id)
}

// touches reports whether an event without changes in a scope still concerns it.
func touches(e *timeline.Event, s timeline.Scope) bool {
	paths := []string{zkpaths.TopicPath(s.Topic), zkpaths.TopicConfigPath(s.Topic), zkpaths.DeleteTopicPath(s.Topic)}
	return slices.ContainsFunc(e.Writes, func(w timeline.Write) bool { return slices.Contains(paths, w.Path) }) ||
		slices.ContainsFunc(e.Failures, func(f timeline.Failure) bool { return s.HasName(f.Partition) })
}
