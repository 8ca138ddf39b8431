package brokernode

import (
	"context"
	"net"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/faultop"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ChangeAddress stops e unless it is down, and starts it on ports that it has never had.
func (b *Brokers) ChangeAddress(ctx context.Context, e *Broker) (Member, error) {
	id := e.Node.ID()
	if err := e.tryFreePorts(); err != nil {
		return Member{}, err
	}
	if !e.IsDown() {
		if err := b.apply(ctx, id, "stop"); err != nil {
			return Member{}, err
		}
	}
	if err := e.rebind(); err != nil {
		return Member{}, err
	}
	e.FaultSet(brokers.FaultRequest{Broker: id, Op: faultop.OpChangeAddress})
	err := b.apply(ctx, id, "start")
	return e.Member(), err
}

// tryFreePorts fails before the broker is stopped, if it could not start again.
func (e *Broker) tryFreePorts() error {
	e.mu.Lock()
	p := onFreePorts(e.plan)
	e.mu.Unlock()
	open, err := bindPorts(e.net, &p, e.access.Security)
	if err != nil {
		return errkind.NotNow("broker %d keeps its address, because it cannot open another port (%v); if --advertise lists ports, give only a host", e.Node.ID(), err)
	}
	for _, ln := range open {
		_ = ln.Close() // nobody has connected
	}
	return nil
}

// rebind gives a broker that is down new ports for its next start. Its old ones stay held.
func (e *Broker) rebind() error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.ctx.Err() != nil {
		return errkind.ErrStopping
	}
	if e.open != nil || e.bound != nil {
		return errkind.NotNow("broker %d is being started by another call; wait for that one", e.Node.ID())
	}
	e.former = append(e.former, e.plan.Broker.Endpoints...)
	used := func(a kafka.Endpoint) bool {
		return slices.ContainsFunc(e.former, func(b kafka.Endpoint) bool { return nodenet.Address(a) == nodenet.Address(b) })
	}
	for {
		p := onFreePorts(e.plan)
		open, err := bindPorts(e.net, &p, e.access.Security)
		if err != nil {
			return err
		}
		// Only Linux holds closed TCP ports. Elsewhere an old one may come again, and stays taken until we are done.
		if slices.ContainsFunc(p.Broker.Endpoints, used) {
			for _, ln := range open {
				defer ln.Close()
			}
			continue
		}
		copy(e.plan.Bind, p.Bind)
		copy(e.plan.Broker.Endpoints, p.Broker.Endpoints)
		e.bound, e.retired, e.held = open, append(e.retired, e.held...), nil
		e.Node.SetEndpoints(p.Broker.Endpoints)
		return nil
	}
}

// onFreePorts returns p with port 0 for each listener.
func onFreePorts(p BrokerOptions) BrokerOptions {
	p.Bind, p.Broker.Endpoints = slices.Clone(p.Bind), slices.Clone(p.Broker.Endpoints)
	for i, at := range p.Bind {
		host, _, _ := net.SplitHostPort(at) // it has been bound before
		p.Bind[i], p.Broker.Endpoints[i].Port = net.JoinHostPort(host, "0"), 0
	}
	return p
}

// endpoints returns what the broker advertises now.
func (e *Broker) endpoints() []kafka.Endpoint {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.Clone(e.plan.Broker.Endpoints)
}
