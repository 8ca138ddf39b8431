package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/dispatch"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// AdminPort opens the port of metrics, probes and faults at a loopback HOST:PORT.
// It is given from outside, so that who needs none does not need what it is made of.
type AdminPort func(address string, shown Shown, log logrus.FieldLogger) (at net.Addr, stop func(), err error)

// Shown is what an admin port is about.
type Shown struct {
	Controller *Vitals       // nil: there is none in this process
	Brokers    *brokers.Host // nil: there are none
	// Fault applies a fault to one of Brokers.
	Fault func(context.Context, brokers.FaultRequest) (brokers.FaultResponse, error)
}

// open is the port; "" is none. stop may be called in any case.
func (a AdminPort) open(address string, shown Shown, log logrus.FieldLogger) (at net.Addr, stop func(), err error) {
	if address == "" {
		return nil, func() {}, nil
	}
	if a == nil {
		return nil, func() {}, misconfigured(errors.New("an admin port is asked for, and nothing that serves one is there"))
	}
	at, stop, err = a(address, shown, log)
	if stop == nil {
		stop = func() {}
	}
	return at, stop, err
}

// Vitals are the figures of the controller in this process: of several candidates,
// those of the one in charge. Counters are sums over all, so that a failover does
// not set them back.
type Vitals struct{ all []*process }

// present is the candidate in charge, or the first where none is.
func (v *Vitals) present() *process {
	for _, p := range v.all {
		if p.inCharge.Load() {
			return p
		}
	}
	return v.all[0]
}

// Observe lets f hear of every event, by Kafka's name. It is called before the
// controller runs.
func (v *Vitals) Observe(f func(event string, waited, took time.Duration)) {
	for _, p := range v.all {
		p.observed = f
	}
}

// Gauges asks the controller's loop, and is false if that has no time before ctx ends.
func (v *Vitals) Gauges(ctx context.Context) (g controller.Gauges, ok bool) {
	answer := make(chan controller.Gauges, 1)
	p := v.present()
	p.queue.Put(events.Inspect{Look: func() { answer <- p.controller.Gauges() }})
	select {
	case g = <-answer:
		return p.withEarlierTerms(g, v.all), true
	case <-ctx.Done():
		return g, false
	}
}

// withEarlierTerms adds what the other candidates counted while they were in charge,
// so that a cluster's counters do not fall at a failover.
func (p *process) withEarlierTerms(g controller.Gauges, all []*process) controller.Gauges {
	for _, other := range all {
		if past := other.resigned.Load(); other != p && past != nil {
			g.UncleanElections += past.UncleanElections
			g.Failures += past.Failures
		}
	}
	return g
}

// Waiting is how many events wait, and how long the first has.
func (v *Vitals) Waiting() (events int, oldest time.Duration) {
	q := v.present().queue
	return q.Len(), q.Oldest()
}

// Events are the sums over all events.
func (v *Vitals) Events() controller.Stats {
	sum := controller.Stats{State: v.present().controller.Stats().State, Events: map[string]controller.EventStats{}}
	for _, p := range v.all {
		s := p.controller.Stats()
		sum.QueueTime += s.QueueTime
		sum.QueueCount += s.QueueCount
		for name, e := range s.Events {
			past := sum.Events[name]
			e.Count, e.Total, e.Max = e.Count+past.Count, e.Total+past.Total, max(e.Max, past.Max)
			sum.Events[name] = e
		}
	}
	return sum
}

// Channels are the figures of the ways to brokers.
func (v *Vitals) Channels() dispatch.Stats { return v.present().dispatcher.Stats() }

// ZooKeeper has the figures of all sessions so far, and the state of the present one.
func (v *Vitals) ZooKeeper() (zkstore.Stats, zkstore.State) {
	p := v.present()
	sum := p.zkStats()
	for _, other := range v.all {
		if other != p {
			sum = sumStats(other.zkStats(), sum)
		}
	}
	return sum, p.session.Load().State()
}

// Snapshot is the state of one broker.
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
