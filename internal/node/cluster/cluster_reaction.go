package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Apply is Fault, and also waits until the broker has closed or opened its port.
func (in Inside) Apply(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	resp, err := in.Fault(ctx, r)
	if err == nil && resp.Error == "" && r.Op != "status" {
		// A broker replies first, and then closes or opens its port. It has done so when it
		// answers the next request, whatever that answer is.
		_, _ = in.Fault(ctx, brokers.FaultRequest{Broker: r.Broker, Op: "status"})
	}
	return resp, err
}

// SessionOf returns the ZooKeeper session with which a broker is registered, or 0.
func (in Inside) SessionOf(id kafka.BrokerID) int64 {
	_, stat, _ := in.znode(zkpaths.BrokerPath(id))
	return stat.EphemeralOwner
}

// AwaitSessionEnd waits until a broker is no longer registered with this session, which may be 0.
func (in Inside) AwaitSessionEnd(ctx context.Context, id kafka.BrokerID, session int64) error {
	return in.poll(ctx, func() (bool, error) { return session == 0 || in.SessionOf(id) != session, nil })
}

// catchUpTimeout limits the wait for followers after a fault has ended. A throttle or another
// fault can keep them behind for much longer, which is no error.
const catchUpTimeout = 5 * time.Second

// AwaitReaction waits until the cluster has reacted to a fault as far as it will without a timeout.
// session is what SessionOf returned before the fault.
func (in Inside) AwaitReaction(ctx context.Context, r brokers.FaultRequest, session int64) (err error) {
	switch r.Op {
	case "kill", "stop":
		err = in.AwaitSessionEnd(ctx, r.Broker, session)
	case "expire-session":
		err = in.poll(ctx, func() (bool, error) { return !slices.Contains([]int64{0, session}, in.SessionOf(r.Broker)), nil })
	case "fail-log-dir":
		err = in.awaitOfflineReplicas(ctx, r.Broker)
	}
	if err == nil {
		err = in.AwaitMetadata(ctx)
	}
	if err == nil && slices.Contains([]string{"start", "bounce", "expire-session", "resume", "mend", "accept", "unhang", "clear"}, r.Op) {
		bounded, cancel := context.WithTimeout(ctx, catchUpTimeout)
		defer cancel()
		_ = in.settle(bounded, "") // see catchUpTimeout
		err = in.AwaitMetadata(ctx)
	}
	return err
}

// awaitOfflineReplicas waits until the controller has taken a broker's offline replicas out of service.
func (in Inside) awaitOfflineReplicas(ctx context.Context, id kafka.BrokerID) error {
	return in.poll(ctx, func() (bool, error) {
		state, err := in.Snapshot(ctx, id)
		if err != nil {
			return false, err
		}
		impaired, err := in.brokers.host.Node(id).Impaired(ctx)
		if err != nil || impaired.Control || state.Phase == "down" { // the controller cannot ask which they are
			return true, err
		}
		return !slices.ContainsFunc(state.Partitions, func(p brokers.PartitionSnapshot) bool {
			if !p.Offline {
				return false
			}
			l, ok := in.Leadership(p.Partition)
			return ok && (l.Leader == id || len(l.ISR) > 1 && slices.Contains(l.ISR, id))
		}), nil
	})
}

// AwaitMetadata waits until the controller has reacted to the brokers that came and went, and the
// live brokers have received its requests. It does not wait for those that a fault keeps from that.
func (in Inside) AwaitMetadata(ctx context.Context) error {
	return in.poll(ctx, func() (bool, error) {
		if !in.underKRaft() && !in.controllerKnowsBrokers(ctx) {
			return false, in.ended()
		}
		healthy, err := in.informedBrokers(ctx, "")
		return healthy != nil, err
	})
}

// controllerKnowsBrokers reports whether a controller is in charge, and has handled the present
// registration, or its absence, of each broker.
func (c *Cluster) controllerKnowsBrokers(ctx context.Context) bool {
	active := c.handover.inCharge()
	if active == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, handoverTimeout) // a controller that resigns drops its queue
	defer cancel()
	var ready bool
	epochs := map[kafka.BrokerID]int64{}
	if !active.onLoop(ctx, func() {
		ready = active.controller.Gauges().Ready
		for _, b := range active.controller.State().Brokers() {
			epochs[b.ID] = b.Epoch
		}
	}) {
		return false
	}
	return ready && !slices.ContainsFunc(c.brokers.running, func(e *brokerNode) bool {
		_, stat, _ := c.znode(zkpaths.BrokerPath(e.node.ID()))
		return stat.Czxid != epochs[e.node.ID()]
	})
}
