// Package cause carries the reason for an event from where the event arises to
// the controller's record (docs/tools.md).
//
// The type of an event does not reveal its cause: a TopicChange may come from a
// watch, a retry timer or the controller itself. So its source wraps it, and the
// controller unwraps it. Without a record file or an admin port, only the watches of a test cluster are wrapped.
package cause

import (
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Cause says why an event was queued. Exactly one of its first six fields is set.
type Cause struct {
	Notice  string `json:"notice,omitempty"`  // a watch on Path fired
	Request string `json:"request,omitempty"` // a Kafka request came From an address
	Answer  string `json:"answer,omitempty"`  // broker From answered a request of event ToSeq
	Timer   string `json:"timer,omitempty"`   // the delay that event SetBy asked for
	Own     bool   `json:"own,omitempty"`     // event SetBy queued it
	Process string `json:"process,omitempty"` // the process around the controller queued it

	Path  string `json:"path,omitempty"`
	From  any    `json:"from,omitempty"`
	ToSeq uint64 `json:"to_seq,omitempty"`
	SetBy uint64 `json:"set_by,omitempty"`

	// Inferred marks a cause that was deduced from ZooKeeper's log. It may have no other field.
	Inferred bool `json:"inferred,omitempty"`
}

var noticeNames = map[zkpaths.NoticeType]string{zkpaths.NodeCreated: "created", zkpaths.NodeDeleted: "deleted",
	zkpaths.NodeDataChanged: "data", zkpaths.NodeChildrenChanged: "children"}

// NoticeName returns the name of a watch notification, for Cause.Notice.
func NoticeName(t zkpaths.NoticeType) string { return noticeNames[t] }

type event struct {
	events.Event
	cause *Cause
}

// Wrap attaches a cause to an event.
func Wrap(ev events.Event, c Cause) events.Event { return event{ev, &c} }

// Unwrap returns the bare event and its cause, which is nil if it has none.
func Unwrap(ev events.Event) (events.Event, *Cause) {
	if e, ok := ev.(event); ok {
		return e.Event, e.cause
	}
	return ev, nil
}

type request struct {
	control.Request
	seq uint64
}

// WrapRequest marks a request as sent by event seq, so that its answer can say so.
func WrapRequest(r control.Request, seq uint64) control.Request { return request{r, seq} }

// UnwrapRequest returns the bare request and the event that sent it, or 0.
func UnwrapRequest(r control.Request) (control.Request, uint64) {
	if q, ok := r.(request); ok {
		return q.Request, q.seq
	}
	return r, 0
}
