package doctor

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// wakeController adds the remedy for work that the controller should have done.
func (l *look) wakeController(d draft) {
	if l.newElection() == "" {
		d.BecauseOf = zkpaths.Controller
		d.remedy("", "this is the controller's work: see to "+zkpaths.Controller+" first")
		return
	}
	d.remedy("", "elect a new controller, which reads everything again", l.newElection())
}

// usesAlterPartition reports whether leaders ask the controller to change ISRs, as they do from protocol
// version 2.7-IV2. A controller of an older version disables /feature, but topic ids (2.8) stay.
func (f *facts) usesAlterPartition() bool {
	return f.c.Features.Status == zkmeta.Present && f.c.Features.Payload.Status == zkpaths.FeaturesEnabled ||
		slices.ContainsFunc(f.topics, func(t *zkmeta.Topic) bool { return !t.Payload.ID.IsZero() })
}

// suspectListener adds to a finding about ISRs that leaders may be unable to reach the controller. That is no
// finding of its own, because the znodes do not show whether a dedicated controller has a listener.
func (l *look) suspectListener(d draft) {
	node := l.c.Controller
	if node.Status != zkmeta.Present || !l.absent(node.Payload.Broker) || !l.usesAlterPartition() {
		return
	}
	name := "controller " + humanize.Number(node.Payload.Broker)
	d.Says += "; " + name + " is no registered broker, and no ISR can grow unless leaders can send it AlterPartition"
	d.evidence(zkpaths.Controller, node.Stat, "brokerid %d", node.Payload.Broker).
		remedy(name+" has no listener that brokers reach", `restart its "zkcontroller run" with --listener, or stop it so that a broker takes the role`)
}

func findNoController(l *look) {
	if l.c.Controller.Status == zkmeta.Missing && len(l.c.Brokers) > 0 && l.holdsAt(zkpaths.Controller) {
		l.add(zkpaths.Controller, "there is no controller for %s, so no leader is elected and no topic changes", report.Counted(len(l.c.Brokers), "registered broker")).
			remedy("there is a finding about "+zkpaths.ControllerEpoch+" or "+zkpaths.Migration, "repair that first").
			remedy("there is none", `read the brokers' controller.log; start a Kafka broker or "zkcontroller run"`)
	}
}

func findStaleController(l *look) {
	node := l.c.Controller
	b := l.c.Broker(node.Payload.Broker)
	if node.Status != zkmeta.Present || b == nil || node.Stat.EphemeralOwner == 0 || b.Stat.EphemeralOwner == 0 ||
		b.Stat.EphemeralOwner == node.Stat.EphemeralOwner || b.Stat.Czxid <= node.Stat.Czxid {
		return
	}
	// Brokers of our earlier releases keep a second session for the controller. A state that
	// was written with the broker in sync since it registered is a sign of life.
	if l.broker(b.ID).lastInSync < b.Stat.Czxid && l.holds(zkpaths.Controller, node.Stat.Czxid) {
		l.add(zkpaths.Controller, "broker %d has registered in a new session since it became controller; the node may belong to a dead process", b.ID).
			evidence(zkpaths.Controller, node.Stat, "session %#x", uint64(node.Stat.EphemeralOwner)).
			evidence(zkpaths.BrokerPath(b.ID), b.Stat, "session %#x", uint64(b.Stat.EphemeralOwner)).
			remedy("it outlasts the session timeout", "elect a new controller", l.newElection())
	}
}

func findPersistentRegistration(l *look) {
	check := func(path string, stat zkpaths.Stat, id kafka.BrokerID, harm string) {
		if l.hasStats && stat.EphemeralOwner == 0 && l.holdsAt(path) {
			l.add(path, "the node is not ephemeral, as in a copied or restored tree: it never expires, and %s", harm).
				evidence(path, stat, "no owner").remedy("no running process of "+humanize.Broker(id)+" relies on it", "delete the node", l.delete(path, stat))
		}
	}
	if node := l.c.Controller; node.Status == zkmeta.Present && !l.kraft() {
		check(zkpaths.Controller, node.Stat, node.Payload.Broker, "no other controller can be elected")
	}
	for _, b := range l.registrations() {
		check(zkpaths.BrokerPath(b.ID), b.Stat, b.ID, "the broker cannot register")
	}
}

func findEpochMissing(l *look) {
	if l.c.ControllerEpoch.Status == zkmeta.Missing && l.maxEpoch > 0 && l.holdsAt(zkpaths.ControllerEpoch) {
		l.restoreEpoch(l.add(zkpaths.ControllerEpoch, "the node is missing, but partition states have controller epochs up to %d; Kafka would start again at 1", l.maxEpoch))
	}
}

func findEpochBehind(l *look) {
	if ps := l.partitions(partition.statePath, l.fromLaterEpoch); ps != nil {
		l.restoreEpoch(l.addAll(slicesx.Map(ps, partition.statePath), "states have controller epochs up to %d, but %s is %d, so the controller may not change them",
			l.maxEpoch, zkpaths.ControllerEpoch, l.c.ControllerEpoch.Payload).example(ps[0]))
	}
}

func (l *look) restoreEpoch(d draft) {
	epoch := l.maxEpoch
	if l.Since != nil {
		epoch = max(epoch, l.Since.ControllerEpoch.Payload)
	}
	write := l.set(zkpaths.ControllerEpoch, l.c.ControllerEpoch.Stat, zkpaths.EncodeEpoch(epoch))
	if l.c.ControllerEpoch.Status == zkmeta.Missing {
		write = l.command("zk", "create", zkpaths.ControllerEpoch, humanize.Number(epoch))
	}
	d.remedy("", "write the highest known epoch and elect a new controller", write, l.newElection()).
		remedy("brokers then answer STALE_CONTROLLER_EPOCH", "they have seen a higher epoch: write the one in their state-change.log")
}

// dueLeader returns the replica that should replace a missing leader.
func (f *facts) dueLeader(p partition) (kafka.BrokerID, bool) {
	unclean, _ := kafka.ParseBool(f.setting(p.topic, f.c.Controller.Payload.Broker, "unclean.leader.election.enable"))
	return f.successor(p, statemachine.OfflineElection, unclean)
}

func (f *facts) overdue(p partition) bool {
	if !f.leaderless(p) || !p.validReplicas() {
		return false
	}
	_, ok := f.dueLeader(p)
	return ok
}

func findElectionOverdue(l *look) {
	refused := map[*zkmeta.Topic]bool{} // Kafka creates no state for a topic whose id is taken
	for _, t := range slices.Concat(l.sharingIDs()...) {
		refused[t] = true
	}
	ps := l.partitions(partition.String, func(p partition) bool {
		return l.overdue(p) && !l.fromLaterEpoch(p) && !l.readOnly[p.guardedPath()] && (p.hasState() || !refused[p.topic])
	})
	if ps == nil {
		return
	}
	due := brokerNames(slicesx.SortedSet(slicesx.Map(ps, func(p partition) kafka.BrokerID { id, _ := l.dueLeader(p); return id })))
	d := l.addAll(names(ps), "no live leader, although %s could lead", due).example(ps[0])
	l.wakeController(d)
	d.remedy("that does not help", "look for a failed log directory or an unfinished shutdown on "+due)
}

func findElectionLeftOver(l *look) {
	if node := l.c.Elections; node.Status == zkmeta.Present && l.holds(zkpaths.PreferredElection, node.Stat.Czxid) {
		l.add(zkpaths.PreferredElection, "the request for %s is still there%s and blocks the next one",
			cmp.Or(report.Names(slicesx.Map(node.Payload, kafka.TopicPartition.String)), "no partition"), l.age(node.Stat)).
			remedy("", "delete it; its elections are not held", l.delete(zkpaths.PreferredElection, node.Stat))
	}
}

func findClusterIDMissing(l *look) {
	// Version 4 of the registration is the first that is newer than cluster ids.
	needed := slices.ContainsFunc(l.registrations(), func(b zkmeta.Broker) bool { return b.Payload.Version >= 4 })
	if l.c.ClusterID.Status != zkmeta.Missing || !needed || !l.holdsAt(zkpaths.ClusterID) {
		return
	}
	d := l.add(zkpaths.ClusterID, "the node is missing; the next broker to start makes up a new id, and brokers with the old one then refuse to start")
	if l.Since != nil && l.Since.ClusterID.Status == zkmeta.Present {
		d.remedy("", "restore the id of the snapshot", l.command("zk", "create", zkpaths.ClusterID, string(zkpaths.EncodeClusterID(l.Since.ClusterID.Payload))))
		return
	}
	d.remedy("", "restore the id from meta.properties: run this in a log directory of any broker",
		`sed -n 's/^cluster\.id=\([A-Za-z0-9_-]*\).*/{"version":"1","id":"\1"}/p' meta.properties | `+l.command("zk", "create", zkpaths.ClusterID, "-"))
}
