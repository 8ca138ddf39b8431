package cluster

import (
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// notice is where a ZooKeeper watch reaches the controller: package listeners turns the notification
// into an event, the event is queued, and the controller's loop handles it (controller/handlers.go).
// It runs on the session's goroutine. A candidate gets its notifications through its broker's
// session (candidate.notice).
func (p *controllerNode) notice(n zkpaths.Notice) {
	p.configWatch.notice(n) // the ports follow quotas outside the loop
	if !p.preflight.Notice(n) {
		return
	}
	if ev, ok := listeners.Event(n); ok {
		p.putNotice(ev, n)
	}
}

// putNotice queues ev, with n as its cause if causes are recorded.
func (p *controllerNode) putNotice(ev events.Event, n zkpaths.Notice) {
	if p.tracksCauses() {
		ev = cause.Wrap(ev, cause.Cause{Notice: cause.NoticeName(n.Type), Path: n.Path})
	}
	p.queue.Put(ev)
}
