package cluster

import (
	"cmp"
	"context"
	"net"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// controllerPort is a fixed address of the active controller, whichever broker that is. Kafka
// clients do not need it: they find the controller through Metadata.
type controllerPort struct {
	net.Listener
	endpoint kafka.Endpoint
	log      logrus.FieldLogger
	server   *wire.Server // nil before serve
}

// openControllerPort binds the port; serve starts accepting requests.
func openControllerPort(n Network, bind string, log logrus.FieldLogger) (*controllerPort, error) {
	host, _, err := net.SplitHostPort(bind)
	if err != nil {
		return nil, misconfigured(err)
	}
	name := kafka.Plaintext.String()
	ln, port, err := n.open(name, bind)
	if err != nil {
		return nil, err
	}
	if host, err = ReachableHost(host); err != nil {
		ln.Close()
		return nil, err
	}
	return &controllerPort{Listener: ln, endpoint: kafka.Endpoint{Listener: name, Host: host, Port: port}, log: log}, nil
}

const (
	controllerFrame   = 16 << 20 // maximum request size, enough to reassign about 500 000 partitions
	controllerRecords = 32 << 20 // memory for Produce requests, which are read only to be rejected
	controllerIdle    = 10 * time.Minute
)

// serve passes every request to the active candidate, or to a standby if none is active. Under a
// KRaft controller it uses the broker that forwarder returns.
func (p *controllerPort) serve(h *handover, forwarder func() wire.Handler) {
	pass := func(ctx context.Context, r *wire.Request) {
		if broker := forwarder(); broker != nil {
			broker.Handle(ctx, r)
			return
		}
		cmp.Or(h.inCharge(), h.members[0]).mounted.Handle(ctx, r)
	}
	p.server = wire.Serve(p.Listener, wire.HandlerFunc(pass), wire.ServerOptions{Table: h.members[0].mounted.Table(),
		MaxFrame: controllerFrame, Room: wire.NewRoom(controllerRecords), IdleTimeout: controllerIdle, Log: p.log})
}

func (p *controllerPort) close() {
	if p.server != nil {
		p.server.Close()
		return
	}
	p.Listener.Close()
}
