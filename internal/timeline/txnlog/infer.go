package txnlog

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// decision infers the reason for a write that has not been applied yet. It returns false unless w is a valid partition state.
func (c *cluster) decision(w write) (d controller.Decision, why trigger, ok bool) {
	tp, ok := zkpaths.ParsePartitionStatePath(w.path)
	if !ok {
		return d, why, false
	}
	after, err := zkpaths.DecodePartitionState(tp, w.data, w.version)
	if err != nil {
		return d, why, false
	}
	p := c.partition(tp)
	d = controller.Decision{Topic: tp.Topic, Partition: tp.Partition, Replicas: p.Replicas, After: after}
	switch {
	case w.op == "create":
		d.Cause = "new"
		return d, p.created, true
	case p.state == nil || p.state.ZKVersion != w.version-1: // a snapshot may be ahead of the log's start
		d.Cause = timeline.Seen
		return d, why, true
	}
	d.Before = *p.state
	d.Unclean = after.Leader >= 0 && !slices.Contains(d.Before.ISR, after.Leader)
	if after.LeaderEpoch == d.Before.LeaderEpoch && after.Leader == d.Before.Leader {
		d.Cause = timeline.ByLeader
		return d, trigger{event: timeline.ISRChangeEvent, text: "the leader changed the ISR"}, true
	}
	why, strategy := c.infer(tp, p, &d)
	switch {
	case why.text == "":
		d.Cause = "unknown"
	case after.Leader >= 0 && after.Leader != d.Before.Leader:
		d.Cause = strategy.String()
	case len(removed(&d)) > 0:
		d.Cause = "replica-offline"
	default:
		d.Cause = "epoch-bump"
	}
	return d, why, true
}

// removed returns the replicas that a decision took out of service, or just the leader if it is one of them.
func removed(d *controller.Decision) []kafka.BrokerID {
	ids := kafka.Without(d.Before.ISR, d.After.ISR)
	if old := d.Before.Leader; old >= 0 && (d.After.Leader < 0 || slices.Contains(ids, old)) {
		return []kafka.BrokerID{old} // the last member of an ISR stays in it
	}
	return ids
}

// infer returns the likely cause of a new leader epoch, or a zero trigger.
func (c *cluster) infer(tp kafka.TopicPartition, p *partition, d *controller.Decision) (trigger, statemachine.Strategy) {
	if why, ok := c.deleting[tp.Topic]; ok && !p.Reassigning() {
		return why, statemachine.OfflineElection
	}
	if d.Before.Leader < 0 && d.After.Leader >= 0 {
		return c.revival(p, d), statemachine.OfflineElection
	}
	gone, target := removed(d), p.Target()
	for _, id := range gone {
		if why, ok := c.failure(id, p); ok {
			return why, statemachine.OfflineElection
		}
	}
	move, listed := c.moving[tp]
	moving := listed || p.Reassigning() || p.reassigned.zxid > p.written.zxid
	move = cmp.Or(move, trigger{event: events.AlterReassignments{}.Name(), text: "a reassignment was requested", at: p.reassigned})
	elected := d.After.Leader != d.Before.Leader
	switch {
	case len(target) == 0:
	case len(gone) > 0 && slices.Contains(target, gone[0]) && (!listed || p.Reassigning()): // before 2.4, only the request has the target
		return trigger{event: events.ControlledShutdown{}.Name(),
			text: fmt.Sprintf("broker %d was still registered, so it probably asked for a controlled shutdown", gone[0])}, statemachine.ControlledShutdownElection
	case listed, len(gone) > 0, elected && !slices.Contains(target, d.Before.Leader), moving && !elected:
		return move, statemachine.ReassignElection
	case elected && d.After.Leader == p.Replicas[0]:
		return cmp.Or(c.preferring[tp], trigger{event: events.ElectLeaders{}.Name(), text: "a request or the automatic leader rebalance"}), statemachine.PreferredElection
	}
	return trigger{}, statemachine.OfflineElection
}

// failure returns how a broker has failed since a partition's state was written, if it has.
func (c *cluster) failure(id kafka.BrokerID, p *partition) (trigger, bool) {
	switch b := c.brokers[id]; {
	case !b.registered:
		return cmp.Or(b.left, trigger{event: events.BrokerChange{}.Name(), text: fmt.Sprintf("broker %d was not registered", id)}), true
	case b.left.at.zxid > p.written.zxid: // it was back before the controller acted
		return b.left, true
	case b.dirFailed.at.zxid > max(p.written.zxid, b.joined.at.zxid):
		return b.dirFailed, true
	}
	return trigger{}, false
}

// revival returns why a partition without a leader got one.
func (c *cluster) revival(p *partition, d *controller.Decision) trigger {
	why := c.brokers[d.After.Leader].joined
	if !d.Unclean {
		return why
	}
	if configured := c.configured[d.Topic]; configured.at.zxid > why.at.zxid {
		why = configured
	}
	if why.at.zxid < p.written.zxid {
		return trigger{event: events.ElectLeaders{}.Name(), text: "an unclean election was requested or enabled"}
	}
	why.text = "an unclean election was allowed or requested, and " + why.text
	return why
}
