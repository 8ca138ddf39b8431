package brokernode

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// AdminSources adds emulated brokers and their faults to the sources of an admin port.
type AdminSources struct {
	controllernode.AdminSources
	Brokers *brokers.Host // nil if the process has no brokers
	// Fault applies a fault to one of Brokers.
	Fault func(context.Context, brokers.FaultRequest) (brokers.FaultResponse, error)
	// Disconnected returns those of Brokers whose session has no connection to ZooKeeper.
	Disconnected func() []kafka.BrokerID
	// Static returns the min.insync.replicas in the configuration of one of Brokers, and its release. For any other
	// broker, both are zero.
	Static func(kafka.BrokerID) (minISR int, release kafka.ProtocolVersion)
	// FaultCount grows whenever Fault may have changed something, before it returns.
	FaultCount func() uint64
	// RequestFaults is valid if Brokers is set.
	RequestFaults RequestFaults
	Faults        Faults // set with Brokers
}

// Snapshot returns the state of a broker. It fails if the host does not have that broker.
func Snapshot(ctx context.Context, host *brokers.Host, id kafka.BrokerID) (*brokers.Snapshot, error) {
	resp, err := host.Fault(ctx, brokers.FaultRequest{Broker: id, Op: "status"})
	switch {
	case err != nil:
		return nil, fmt.Errorf("broker %d: %w", id, err)
	case resp.State == nil:
		return nil, fmt.Errorf("broker %d: %s", id, resp.Error)
	}
	return resp.State, nil
}

func (b *Brokers) adminSources() AdminSources {
	base := controllernode.AdminSources{Events: b.notes.Ring, ZooKeeper: b.o.ZooKeeper}
	for _, p := range b.o.Brokers {
		base = base.WithHosts(p.Broker.Endpoints)
	}
	if len(b.controllers()) > 0 {
		base.Controller = controllernode.NewVitals(b.controllers)
	}
	return AdminSources{
		AdminSources:  base.WithAccess(b.access),
		Brokers:       b.Host,
		Disconnected:  b.disconnected,
		Static:        b.static,
		Fault:         b.Fault,
		FaultCount:    b.faults.Load,
		RequestFaults: b.RequestFaults(),
		Faults:        b.Faults(),
	}
}

func (b *Brokers) static(id kafka.BrokerID) (minISR int, release kafka.ProtocolVersion) {
	e := b.WithID(id)
	if e == nil {
		return 0, release
	}
	return e.plan.Settings.Topic().MinISR, e.Node.Options().Release
}
