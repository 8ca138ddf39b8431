package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Faults lists and ends the faults of all kinds in one process.
type Faults struct{ brokers *Brokers }

// Faults returns those of the cluster.
func (in Inside) Faults() Faults { return Faults{in.brokers} }

// ActiveFaults are the faults in force, as the requests that would set them again.
type ActiveFaults struct {
	OnBrokers  []brokers.FaultRequest `json:"faults"`
	OnRequests []requestfault.Request `json:"request_faults"`
}

// Of returns those that act on one broker.
func (a ActiveFaults) Of(id kafka.BrokerID) ActiveFaults {
	return ActiveFaults{
		append([]brokers.FaultRequest{}, slicesx.Filter(a.OnBrokers, func(r brokers.FaultRequest) bool { return r.Broker == id })...),
		append([]requestfault.Request{}, slicesx.Filter(a.OnRequests, func(r requestfault.Request) bool { return r.ActsOn(id) })...),
	}
}

// List returns the faults in force. Its lists are never nil, because scripts iterate over their JSON.
func (f Faults) List(ctx context.Context) (ActiveFaults, error) {
	f.brokers.awaitDeaths(ctx)
	all := ActiveFaults{[]brokers.FaultRequest{}, append([]requestfault.Request{}, RequestFaults(f).List()...)}
	for _, e := range f.brokers.nodes() {
		own, err := e.activeFaults(ctx)
		if ignoreDown(err) != nil {
			return all, err
		}
		all.OnBrokers = append(all.OnBrokers, own...)
	}
	return all, nil
}

func (e *brokerNode) activeFaults(ctx context.Context) ([]brokers.FaultRequest, error) {
	return private.Open(&e.node.Private).ActiveFaults(ctx)
}

// hasFault reports whether one of these operations is in force.
func (e *brokerNode) hasFault(ctx context.Context, ops ...string) bool {
	active, _ := e.activeFaults(ctx) // a broker that has ended has none
	return slices.ContainsFunc(active, func(r brokers.FaultRequest) bool { return slices.Contains(ops, r.Op) })
}

// Heal ends every fault, and starts the brokers that are down. In a Cluster it then waits for the
// followers and the coordinators.
func (f Faults) Heal(ctx context.Context) error {
	b := f.brokers
	// Also if none is listed: a delay that has had its last request still holds that one.
	_, err := RequestFaults(f).Apply(requestfault.Request{Op: requestfault.OpClear})
	errs := []error{err}
	b.awaitDeaths(ctx)
	damaged := slicesx.Filter(b.nodes(), func(e *brokerNode) bool { return e.hasFault(ctx, opsWith(needsBounce)...) })
	for _, e := range b.nodes() { // first, so that those that start can reach the others
		errs = append(errs, b.endFaults(ctx, e))
	}
	for _, e := range b.nodes() {
		id := e.node.ID()
		switch {
		case e.isDown():
			if c := b.o.cluster; c != nil && e.hasFault(ctx, "crash") {
				Inside{c}.ExpireSession(Inside{c}.SessionOf(id))
			}
			errs = append(errs, b.apply(ctx, id, "start"), b.endFaults(ctx, e)) // skew outlasts a process
		case slices.Contains(damaged, e):
			errs = append(errs, b.apply(ctx, id, "bounce"))
		}
	}
	if err := errors.Join(errs...); err != nil || b.o.cluster == nil {
		return err
	}
	return b.o.cluster.awaitSettledAfterFault(ctx, serving)
}

// endFaults ends those faults of a broker that need no restart.
func (b *Brokers) endFaults(ctx context.Context, e *brokerNode) error {
	active, err := e.activeFaults(ctx)
	if err != nil || e.isDown() {
		return ignoreDown(err)
	}
	var done []string
	for _, r := range active {
		op := faultOps[r.Op].endedBy
		if r.Follower != nil {
			op = "clear"
		}
		if op != "" && !slices.Contains(done, op) {
			done = append(done, op)
			err = errors.Join(err, b.apply(ctx, r.Broker, op))
		}
	}
	return err
}
