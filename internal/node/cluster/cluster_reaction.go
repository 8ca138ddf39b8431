package cluster

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// awaitReactionBriefly is AwaitReaction for Fault, which must also work while ZooKeeper is paused. It does
// not wait for followers, and gives up after clusterEffectTimeout.
func (in Inside) awaitReactionBriefly(ctx context.Context, e *brokerNode, op string, session int64) {
	standing, _ := e.node.Standing()
	switch {
	case !opHas(op, controllerReacts):
	case e.isComing(), standing == brokers.Down && session != 0 && in.SessionOf(e.node.ID()) == session:
		// ZooKeeper does not answer, and the broker has waited for it already.
	case in.controlledFromOutside():
	default:
		ctx, cancel := context.WithTimeout(ctx, clusterEffectTimeout)
		defer cancel()
		if in.awaitInZooKeeper(ctx, e, op, session) == nil {
			_ = in.pollSettled(ctx, additions{}) // this may be the death that awaitSettled would wait for
		}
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

// AwaitReaction waits until the cluster is settled after a fault. Unlike Fault, it also waits for the followers
// that can catch up now, and fails if ctx ends first. session is what SessionOf returned before the fault.
func (in Inside) AwaitReaction(ctx context.Context, r brokers.FaultRequest, session int64) error {
	e, err := in.own(r.Broker)
	if err == nil {
		err = in.awaitInZooKeeper(ctx, e, r.Op, session)
	}
	if err != nil {
		return err
	}
	return in.awaitSettledAfterFault(ctx, additions{followers: opHas(r.Op, followersCatchUp)})
}

// awaitInZooKeeper waits until ZooKeeper shows what a fault has done. Before that, the cluster is still
// settled in its old state.
func (in Inside) awaitInZooKeeper(ctx context.Context, e *brokerNode, op string, session int64) error {
	id := e.node.ID()
	switch op {
	case "kill", "stop", "cut-zookeeper":
		return in.poll(ctx, func() (bool, error) { return session == 0 || in.SessionOf(id) != session, nil })
	case "expire-session":
		return in.poll(ctx, func() (bool, error) { return !slices.Contains([]int64{0, session}, in.SessionOf(id)), nil })
	case "mend", "clear": // they may have ended cut-zookeeper
		return in.poll(ctx, func() (bool, error) { return session != 0 || !e.isComing(), nil })
	case "fail-log-dir":
		return in.awaitOfflineReplicas(ctx, e)
	}
	return nil
}

// awaitOfflineReplicas waits until the controller has taken a broker's offline replicas out of service.
func (in Inside) awaitOfflineReplicas(ctx context.Context, e *brokerNode) error {
	id := e.node.ID()
	return in.poll(ctx, func() (bool, error) {
		state, err := in.Snapshot(ctx, id)
		if err != nil {
			return false, err
		}
		impaired, err := e.node.Impaired(ctx)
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
