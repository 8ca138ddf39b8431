package controller

import (
	"reflect"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Tap sees every input and output of a controller, and may replace the inputs. Record files are written and
// replayed through it (docs/reference/timeline.md). Its methods run on the event loop.
type Tap interface {
	DecisionObserver
	// Begin starts an event, which Handled ends.
	Begin(batch []events.Event)
	// Store returns the store to use in place of s.
	Store(s Store) Store
	// Time, Rand and UUID receive a value from Options and return the one to use.
	Time(now time.Time) time.Time
	Rand(n, drawn int) int
	UUID(drawn kafka.TopicID) kafka.TopicID
	// Sent reports the request behind the next row of Record.Requests.
	Sent(control.Request)
}

// SetTap installs a tap. Call it at most once, before events are handled.
func (c *Controller) SetTap(t Tap) {
	c.rec.tap = t
	c.AddDecisionObserver(t)
	c.store = c.rec.tapped(c.ahead)
	o, start := c.opts, c.opts.Now()
	// A monotonic reading cannot be stored, so deadlines use a wall time that advances like the monotonic clock.
	c.opts.Now = func() time.Time { return t.Time(start.Add(o.Now().Sub(start)).Round(0)) }
	c.wallClock = func() time.Time { return t.Time(o.Now().Round(0)) }
	c.opts.Rand = func(n int) int { return t.Rand(n, o.Rand(n)) }
	c.opts.UUID = func() kafka.TopicID { return t.UUID(o.UUID()) }
}

// tapped returns the store to use in place of s.
func (r *recorder) tapped(s Store) Store {
	if r.tap != nil {
		s = r.tap.Store(s)
	}
	return orderedStore{s, r}
}

// EventTypes returns the types of all events that a controller handles, including its own timers, by type name.
func EventTypes() map[string]reflect.Type {
	types := map[string]reflect.Type{}
	for t := range handlers {
		types[t.Name()] = t
	}
	return types
}
