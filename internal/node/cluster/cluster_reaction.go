package cluster

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// awaitEffect waits until the controller and the live brokers know what a fault has done to a broker's
// registration or replicas. session is the broker's before the fault.
func (in Inside) awaitEffect(ctx context.Context, r brokers.FaultRequest, session int64) {
	standing, _ := in.brokers.host.Node(r.Broker).Standing()
	switch {
	case !opHas(r.Op, controllerReacts):
	case standing == brokers.Coming, standing == brokers.Down && session != 0 && in.SessionOf(r.Broker) == session:
		// ZooKeeper does not answer, and the broker has waited for it already.
	case in.controlledFromOutside():
	default:
		ctx, cancel := context.WithTimeout(ctx, clusterEffectTimeout)
		defer cancel()
		if r.Op == "fail-log-dir" {
			_ = in.awaitOfflineReplicas(ctx, r.Broker)
		}
		_ = in.AwaitMetadata(ctx) // see clusterEffectTimeout
	}
}

// controlledFromOutside reports whether the controller is in another process, as KRaft's is.
func (c *Cluster) controlledFromOutside() bool {
	holder, err := zkpaths.DecodeController(c.data(zkpaths.Controller))
	_, ours := c.handover.route(holder.Broker)
	return err == nil && !ours
}

// SessionOf returns the ZooKeeper session with which a broker is registered, or 0.
func (in Inside) SessionOf(id kafka.BrokerID) int64 {
	_, stat, _ := in.znode(zkpaths.BrokerPath(id))
	return stat.EphemeralOwner
}

// Mzxid returns the transaction that last changed a znode, or 0 if the znode does not exist.
func (in Inside) Mzxid(path string) int64 {
	_, stat, _ := in.znode(path)
	return stat.Mzxid
}

// catchUpTimeout limits the wait for followers after a fault has ended. A throttle or another
// fault can keep them behind for much longer, which is no error.
const catchUpTimeout = 5 * time.Second

// AwaitReaction waits until the cluster has reacted to a fault as far as it will without a timeout.
// Unlike Fault, it also waits for followers, and fails if ctx ends first. session is what SessionOf
// returned before the fault.
func (in Inside) AwaitReaction(ctx context.Context, r brokers.FaultRequest, session int64) (err error) {
	switch r.Op {
	case "kill", "stop":
		err = in.poll(ctx, func() (bool, error) { return session == 0 || in.SessionOf(r.Broker) != session, nil })
	case "expire-session":
		err = in.poll(ctx, func() (bool, error) { return !slices.Contains([]int64{0, session}, in.SessionOf(r.Broker)), nil })
	case "fail-log-dir":
		err = in.awaitOfflineReplicas(ctx, r.Broker)
	}
	if err == nil {
		err = in.AwaitMetadata(ctx)
	}
	if err == nil && opHas(r.Op, followersCatchUp) {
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
	if ready && (ownBrokers{c}).onlyCrashed() {
		return true
	}
	return ready && !slices.ContainsFunc(c.brokers.nodes(), func(e *brokerNode) bool {
		_, stat, _ := c.znode(zkpaths.BrokerPath(e.node.ID()))
		return stat.Czxid != epochs[e.node.ID()]
	})
}
