package cluster

import (
	"strconv"

	"github.com/zkcontroller/zkcontroller/dispatch"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/node/dedicated"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// newPreflight may be called before assemble.
func (p *controllerNode) newPreflight() *dedicated.Preflight {
	return dedicated.NewPreflight(dedicated.Options{Rules: p.o.Rules, Settings: p.o.Settings, Advertised: p.advertised, Rack: p.o.Rack,
		Authorizer: p.o.access.authorizer != nil, AllowUnsafe: p.o.AllowUnsafe, Log: p.log,
		Dial:       wire.DialOptions{Dialer: p.o.Network.Dial, Security: p.o.Security.Control()},
		Session:    p.session.Load,
		Shown:      p.shown,
		Channels:   func() dispatch.Stats { return p.dispatcher.Stats() },
		SetVersion: func(v kafka.ProtocolVersion) { p.dispatcher.setVersion(v) },
		Put:        func(ev events.Event) { p.queue.Put(ev) }})
}

func (p *controllerNode) newLiveness() *dedicated.Liveness {
	var change events.Event = events.BrokerChange{}
	if p.tracksCauses() {
		change = cause.Wrap(change, cause.Cause{Process: "a broker answered"})
	}
	dial := wire.DialOptions{ClientID: strconv.Itoa(int(p.o.Rules.ID)), Dialer: p.o.Network.Dial, Security: p.o.Security.Control()}
	return dedicated.NewLiveness(p.o.Rules.ControlListener, dial, p.preflight, func() { p.queue.Put(change) })
}
