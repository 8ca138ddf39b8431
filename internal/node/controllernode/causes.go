package controllernode

import (
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/dedicated"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// causingPorts are the channels, timers and queue of a recorded controller. They
// mark what passes through them with the current event. Only the loop uses them.
type causingPorts struct {
	controller.Channels
	timers controller.Timers
	queue  *controller.Queue
	seq    uint64 // of the event being handled
}

func (p *causingPorts) Send(id kafka.BrokerID, r control.Request) {
	p.Channels.Send(id, cause.WrapRequest(r, p.seq))
}

func (p *causingPorts) After(d time.Duration, ev events.Event) func() {
	return p.timers.After(d, cause.Wrap(ev, cause.Cause{Timer: d.String(), SetBy: p.seq}))
}

func (p *causingPorts) Put(ev events.Event) { p.queue.Put(p.wrap(ev)) }

func (p *causingPorts) PutFirst(evs []events.Event) { p.queue.PutFirst(slicesx.Map(evs, p.wrap)) }

// wrap marks an event that the controller queues for itself.
func (p *causingPorts) wrap(ev events.Event) events.Event {
	return cause.Wrap(ev, cause.Cause{Own: true, SetBy: p.seq})
}

func (*causingPorts) Decided(record.Decision) {}

func (p *causingPorts) Handled(rec record.Record) { p.seq = rec.Seq + 1 }

// withCauses gives an observer a cause for every event.
type withCauses struct{ controller.DecisionObserver }

func (o withCauses) Handled(rec record.Record) {
	if rec.Cause == nil {
		rec.Cause = processCause(rec.Event)
	}
	o.DecisionObserver.Handled(rec)
}

func (p *Node) tracksCauses() bool { return p.o.Record != "" || p.decisions != nil }

// requestLoop returns the queue as the ports see it.
func (p *Node) requestLoop() endpoint.Loop {
	if !p.tracksCauses() && p.preflight == nil {
		return p.queue
	}
	return requestQueue{p.queue, p.preflight, !p.tracksCauses()}
}

type requestQueue struct {
	*controller.Queue
	preflight *dedicated.Preflight // may be nil
	bare      bool                 // causes are not recorded
}

// PutRequest is called by package endpoint in place of Put.
func (q requestQueue) PutRequest(ev events.Event, request, from string) {
	if change, ok := ev.(events.AlterPartition); ok {
		q.preflight.Arrived(change.Broker)
	}
	if !q.bare {
		ev = cause.Wrap(ev, cause.Cause{Request: request, From: from})
	}
	q.Put(ev)
}

// processCause explains an event that came unwrapped: the process itself queued it.
func processCause(event string) *cause.Cause {
	switch event {
	case events.Startup{}.Name():
		return &cause.Cause{Process: "session started"}
	case events.Expire{}.Name():
		return &cause.Cause{Process: "session ended"}
	case controller.Clearance{}.Name():
		return &cause.Cause{Process: "cluster checked"}
	case events.Shutdown{}.Name():
		return &cause.Cause{Process: "shutdown"}
	}
	return &cause.Cause{Process: "internal"}
}
