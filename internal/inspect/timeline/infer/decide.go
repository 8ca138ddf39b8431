package infer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Decide infers the reason for a write that has not been applied yet. It returns false unless w is a valid partition state.
func (c *Cluster) Decide(w Write) (d record.Decision, why Trigger, ok bool) {
	tp, ok := zkpaths.ParsePartitionStatePath(w.Path)
	if !ok {
		return d, why, false
	}
	after, err := zkpaths.DecodePartitionState(tp, w.Data, w.Version)
	if err != nil {
		return d, why, false
	}
	if p := c.partition(tp); w.Op != Create && p.state != nil && p.state.ZKVersion != w.Version-1 { // a snapshot may be ahead of the log's start
		return record.Decision{Topic: tp.Topic, Partition: tp.Partition, Replicas: p.Replicas, After: after, Cause: timeline.Seen}, why, true
	}
	d, why = c.DecideState(tp, after, w)
	return d, why, true
}

// DecideState is Decide for a decoded state, which may be several versions ahead of the last one.
func (c *Cluster) DecideState(tp kafka.TopicPartition, after kafka.Leadership, w Write) (d record.Decision, why Trigger) {
	p := c.partition(tp)
	d = record.Decision{Topic: tp.Topic, Partition: tp.Partition, Replicas: p.Replicas, After: after}
	switch {
	case w.Op == Create:
		d.Cause = "new"
		return d, p.created
	case p.state == nil:
		d.Cause = timeline.Seen
		return d, why
	}
	d.Before = *p.state
	d.Unclean = unclean(d.Before, after) && !c.restoresLastMember(p, after, w.At)
	if timeline.Rewritten(StateOf(d.Before), StateOf(after)) {
		d.Cause = "unknown"
		return d, Trigger{Text: "the state of an offline partition was edited"}
	}
	if after.LeaderEpoch == d.Before.LeaderEpoch && after.Leader == d.Before.Leader {
		d.Cause = timeline.ByLeader
		return d, Trigger{Event: timeline.ISRChangeEvent, Text: "the leader changed the ISR"}
	}
	why, strategy := c.infer(tp, p, &d, w.At)
	switch {
	case why.Text == "":
		d.Cause = "unknown"
	case after.Leader >= 0 && after.Leader != d.Before.Leader:
		d.Cause = strategy.String()
	case len(removed(&d)) > 0:
		d.Cause = "replica-offline"
	default:
		d.Cause = "epoch-bump"
	}
	return d, why
}

// unclean reports whether the leader came from outside the ISR. If a version was
// skipped that kept the leader epoch, an earlier leader may have added it to the ISR in that one.
func unclean(before, after kafka.Leadership) bool {
	writes := after.ZKVersion - before.ZKVersion
	noEarlierLeader := before.Leader < 0 && after.LeaderEpoch <= before.LeaderEpoch+1
	certain := writes == 1 || noEarlierLeader || writes <= after.LeaderEpoch-before.LeaderEpoch || after.Recovery != kafka.Recovered
	return certain && after.Leader >= 0 && !slices.Contains(before.ISR, after.Leader)
}

// removed returns the replicas that a decision took out of service, or just the leader if it is one of them.
func removed(d *record.Decision) []kafka.BrokerID {
	ids := kafka.Without(d.Before.ISR, d.After.ISR)
	if old := d.Before.Leader; old >= 0 && (d.After.Leader < 0 || slices.Contains(ids, old)) {
		return []kafka.BrokerID{old} // the last member of an ISR stays in it
	}
	return ids
}

// infer returns the likely cause of a new leader epoch, or a zero trigger.
func (c *Cluster) infer(tp kafka.TopicPartition, p *partition, d *record.Decision, now Stamp) (Trigger, statemachine.Strategy) {
	if why, ok := c.deleting[tp.Topic]; ok && !p.Reassigning() {
		return why, statemachine.OfflineElection
	}
	if d.Before.Leader < 0 && d.After.Leader >= 0 {
		return c.revival(p, d, now), statemachine.OfflineElection
	}
	if c.emptiedByGuard(d.Before, d.After) {
		text := fmt.Sprintf("broker %d was the last in sync and was registered, so it probably had no folder for the replica", d.Before.ISR[0])
		return Trigger{Event: "DisksDescribed", Text: text}, statemachine.OfflineElection
	}
	gone, target := removed(d), p.Target()
	for _, id := range gone {
		if why, ok := c.failure(id, p, d, now); ok {
			return why, statemachine.OfflineElection
		}
	}
	move, listed := c.moving[tp]
	moving := listed || p.Reassigning() || p.reassigned.Zxid > p.written.Zxid
	if p.canceled {
		move = Trigger{Event: events.AlterReassignments{}.Name(), Text: "a reassignment was canceled", At: p.reassigned}
	} else if !listed {
		move = Trigger{Event: events.AlterReassignments{}.Name(), Text: "a reassignment was requested", At: p.reassigned}
	}
	elected := d.After.Leader != d.Before.Leader
	targetKnown := !listed || p.Reassigning() // before 2.4, only the request has the target
	switch {
	case len(target) == 0:
	case len(gone) > 0 && slices.Contains(target, gone[0]) && targetKnown:
		text := fmt.Sprintf("broker %d was still registered, so it probably asked for a controlled shutdown", gone[0])
		if c.brokers[gone[0]].hasFailedDir() {
			text += ", unless the replica is in its failed log directory"
		}
		return Trigger{Event: events.ControlledShutdown{}.Name(), Text: text}, statemachine.ControlledShutdownElection
	case listed, len(gone) > 0, elected && !slices.Contains(target, d.Before.Leader), moving && !elected:
		return move, statemachine.ReassignElection
	case elected && d.After.Leader == p.Replicas[0]:
		return cmp.Or(c.preferring[tp], Trigger{Event: events.ElectLeaders{}.Name(), Text: "a request or the automatic leader rebalance"}), statemachine.PreferredElection
	}
	return Trigger{}, statemachine.OfflineElection
}

// reactionMillis is how long after an event a controller is taken to react to it.
const reactionMillis = 10_000

// justBefore reports whether t happened so shortly before now that it may be the cause.
func (t Trigger) justBefore(now Stamp) bool {
	return t.Text != "" && now.Millis-t.At.Millis <= reactionMillis
}

// hasFailedDir reports whether a log directory has failed. It stays so until the broker restarts.
func (b broker) hasFailedDir() bool { return b.dirFailed.At.Zxid > b.joined.At.Zxid }

// failure returns how a broker has failed, if that explains why it loses a replica now.
func (c *Cluster) failure(id kafka.BrokerID, p *partition, d *record.Decision, now Stamp) (Trigger, bool) {
	switch b := c.brokers[id]; {
	case !b.registered:
		return cmp.Or(b.left, Trigger{Event: events.BrokerChange{}.Name(), Text: fmt.Sprintf("broker %d was not registered", id)}), true
	case b.left.At.Zxid > p.written.Zxid: // it was back before the controller acted
		return b.left, true
	case b.hasFailedDir():
		// A new controller learns of the directory again. A controlled shutdown never leaves a partition without a leader.
		return b.dirFailed, b.dirFailed.justBefore(now) || c.Elected.justBefore(now) || d.After.Leader < 0
	}
	return Trigger{}, false
}

// revival returns why a partition without a leader got one: the latest event that can have that effect.
func (c *Cluster) revival(p *partition, d *record.Decision, now Stamp) Trigger {
	joined := c.brokers[d.After.Leader].joined
	candidates := []Trigger{joined, c.Elected}
	if d.Unclean {
		for _, path := range []string{zkpaths.TopicConfigPath(d.Topic), allBrokers, zkpaths.BrokerConfigPath(c.Controller)} {
			candidates = append(candidates, c.configured[path].changed)
		}
	}
	var why Trigger
	for _, t := range candidates {
		// A broker that restarts quickly may have registered before the partition lost its leader.
		inTime := t.At.Zxid >= p.written.Zxid || t == joined && !d.Unclean
		if inTime && t.justBefore(now) && t.At.Zxid >= why.At.Zxid {
			why = t
		}
	}
	switch {
	case d.Unclean && why.Text == "":
		return Trigger{Event: events.ElectLeaders{}.Name(), Text: "an unclean election was requested or enabled"}
	case d.Unclean:
		why.Text = "an unclean election was allowed or requested, and " + why.Text
	case why.Text == "" && joined.At.Zxid > p.written.Zxid: // a slow controller; a clean election needs no other reason
		return joined
	}
	return why
}

// StateOf returns a state as the timeline has it.
func StateOf(l kafka.Leadership) timeline.State {
	return timeline.State{Leader: l.Leader, Epoch: l.LeaderEpoch, ISR: l.ISR, Version: l.ZKVersion}
}
