package cluster

import (
	"strconv"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/node/dedicated"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/wire"
)

// newPreflight may be called before assemble.
func (p *controllerNode) newPreflight() *dedicated.Preflight {
	return dedicated.NewPreflight(dedicated.Options{Rules: p.o.Rules, Settings: p.o.Settings, Advertised: p.advertised, Rack: p.o.Rack,
		Authorizer: p.o.access.authorizer != nil, AllowUnsafe: p.o.AllowUnsafe, Log: p.log,
		Dial:       wire.DialOptions{Dialer: p.o.Network.Dial, Security: p.o.Security.Control()},
		Session:    p.session.Load,
		Shown:      p.shown,
		Brokers:    p.inquiries,
		State:      func() *statemachine.Context { return p.controller.State() },
		SetVersion: func(v kafka.ProtocolVersion) { p.dispatcher.setVersion(v) },
		Put:        func(ev events.Event) { p.queue.Put(ev) }})
}

func (p *controllerNode) newInquiries() *dedicated.Inquiries {
	dial := wire.DialOptions{ClientID: strconv.Itoa(int(p.o.Rules.ID)), Dialer: p.o.Network.Dial, Security: p.o.Security.Control()}
	return dedicated.NewInquiries(dedicated.InquiryOptions{Listener: p.o.Rules.ControlListener, Dial: dial, ZooKeeper: p.o.ZooKeeper,
		Session: p.session.Load, Witnessed: func() { p.queue.Put(p.brokerAnswered()) }, Put: func(ev events.Event) { p.queue.Put(ev) }})
}

// brokerAnswered returns the event that makes the controller look for its witness again.
func (p *controllerNode) brokerAnswered() events.Event {
	if p.tracksCauses() {
		return cause.Wrap(events.BrokerChange{}, cause.Cause{Process: "a broker answered"})
	}
	return events.BrokerChange{}
}
