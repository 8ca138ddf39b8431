package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// recordingLoop is a Loop that records which request caused an event.
type recordingLoop interface {
	PutRequest(ev events.Event, request, from string)
}

// originKey is the context key of the *wire.Request that is being answered.
type originKey struct{}

// put queues an event on behalf of the request in ctx.
func (e *Endpoint) put(ctx context.Context, ev events.Event) {
	loop, recording := e.loop.(recordingLoop)
	r, _ := ctx.Value(originKey{}).(*wire.Request)
	if !recording || r == nil || r.Remote == nil {
		e.loop.Put(ev)
		return
	}
	loop.PutRequest(ev, kmsg.NameForKey(r.Key), r.Remote.String())
}
