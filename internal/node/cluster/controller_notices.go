package cluster

import (
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (p *process) notice(n zkpaths.Notice) {
	p.changes.notice(n)
	if ev, ok := listeners.Event(n); ok {
		p.putNotice(ev, n)
	}
}

// putNotice queues the event that a watch notification became.
func (p *process) putNotice(ev events.Event, n zkpaths.Notice) {
	if p.tracksCauses() {
		ev = cause.Wrap(ev, cause.Cause{Notice: noticeNames[n.Type], Path: n.Path})
	}
	p.queue.Put(ev)
}
