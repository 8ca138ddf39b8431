package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rerun ends a step after which the rest of the plan is out of date.
const (
	beforeLaterSteps = "before any later step"
	rerun            = "then run doctor again, " + beforeLaterSteps
)

// judge decides what is printed of the courses that the rules propose. It returns the findings with
// those remedies, in the order of the plan.
func (c *check) judge() []report.Finding {
	c.adaptToKRaft()
	c.dropRemediesAfterLoss()
	c.orderFindings()
	c.leaveElectionsToLastRepair()
	c.leaveElectionOfHeldUpDeletion()
	c.knownRisks = map[string][]risk{}
	var repairs earlierRepairs
	for i := range c.findings {
		f := &c.findings[i]
		var judged []course
		for _, k := range f.courses {
			judged = append(judged, c.judgeCourse(f, k, repairs)...)
		}
		if f.courses = judged; c.precedesElections(*f) {
			repairs.add(*f)
		}
	}
	c.endPlanEarly()
	c.offerProbe()
	c.askAboutUnregistered()
	return published(c.findings)
}

// earlierRepairs are the steps that an election needs.
type earlierRepairs struct {
	names  []string
	writes []action // what they do to the znodes of topics
}

func (r *earlierRepairs) add(f finding) {
	r.names = slicesx.SortedSet(append(r.names, f.Name))
	for _, k := range f.courses {
		r.writes = append(r.writes, slicesx.Filter(k.actions, func(a action) bool {
			return a.kind == report.WriteState || a.kind == report.WriteAssignment || a.kind == report.EditZnode
		})...)
	}
}

// published gives each finding the remedies of its courses, in place of any that a rule has set.
func published(findings []finding) []report.Finding {
	return slicesx.Map(findings, func(f finding) report.Finding {
		f.Remedy = slices.Concat(slicesx.Map(f.courses, course.remedies)...)
		return f.Finding
	})
}

// judgeCourse returns what takes the place of a course: itself with its cautions, ways that keep more records, or a question.
func (c *check) judgeCourse(f *finding, proposed course, repairs earlierRepairs) []course {
	if why := c.doubt(f, proposed); why != "" {
		return []course{proposed.withheld(why)}
	}
	all := []course{proposed}
	if c.precedesElections(*f) {
		proposed = c.withoutRiskyElection(proposed, repairs)
	}
	if !f.endsMigration() {
		all = c.keepRecords(proposed)
	}
	for i, k := range all {
		if c.precedesElections(*f) && k.has(report.ElectController) && !(proposed.has(report.ElectController) && k.includes(proposed)) {
			k = k.withoutEarlyElection()
		}
		if why := c.doubt(f, k); why != "" { // it may have gained commands
			all[i] = k.withheld(why)
		} else if f.endsMigration() {
			all[i] = c.cautionRollback(k)
		} else {
			all[i] = c.cautionElection(c.compareHistoryFirst(c.checkDisksFirst(k)), repairs.names)
		}
	}
	return all
}

// withoutRiskyElection lets a repair go ahead alone. Whatever would make its election safe needs the repair first.
func (c *check) withoutRiskyElection(k course, repairs earlierRepairs) course {
	if !k.has(report.ElectController) {
		return k
	}
	then := "; " + rerun
	if len(k.actions) == 1 { // nothing is done, and the advice that it waits for is in later steps
		then = ""
	}
	whole := course{when: k.when, actions: slices.Concat(repairs.writes, k.actions)} // they have left their elections to this step
	if topic := c.restoredWithoutReplicas(whole); topic != "" {
		return k.withoutElection("until doctor has no other advice on " + topic + ", since a replica that lacks records could be elected and ERASE the others" + then)
	}
	risks := slicesx.Filter(c.risksUnder(whole), func(r risk) bool { return r.grave() && r.kind != outOfSync && c.leaderless(r.partition) })
	if risks == nil {
		return k
	}
	return k.withoutElection("until doctor has no other advice on " + listed(risks) + ", since it could ERASE records there" + then)
}

// withoutEarlyElection is for a way to keep records that has taken the place of a repair, and would elect a controller before that.
func (k course) withoutEarlyElection() course {
	if !strings.Contains(k.do, electBeforeStarts) {
		return k.withheld("no commands, because a new controller would fail on what is not repaired yet, or make it worse")
	}
	k.actions = slicesx.Filter(k.actions, func(a action) bool { return a.kind != report.ElectController })
	k.do = strings.Replace(k.do, electBeforeStarts, startNoBroker, 1)
	return k
}

// withhold replaces the commands of each course that writes with a note.
func (f *finding) withhold(note string) {
	for i, k := range f.courses {
		if k.writes() {
			f.courses[i] = k.withheld(note)
		}
	}
}

// doubt returns why the znodes that were read are no basis for a course, or "".
func (c *check) doubt(f *finding, k course) string {
	switch p := c.awaited(f, k); {
	case k.writes() && c.Source.Kind == "snapshot": // it may be old, and the environment may name another cluster
		return "for the commands, run doctor on the live cluster"
	case k.writes() && (c.kraft() || c.migration.Phase == phase.Split) && !f.endsMigration():
		return "not through ZooKeeper while a KRaft controller is in charge"
	case slices.ContainsFunc(k.actions, action.namesIllegalTopic):
		return "no commands, because they refuse a topic's name; see illegal-topic-name"
	case p == nil:
		return c.awaitedID(f, k)
	case !k.writes():
		return "but not before doctor can read " + p.Path
	case p.Code != zkpaths.OK:
		return "no commands, because " + p.Path + " could not be read"
	default:
		return "no commands until " + p.Path + " is repaired; " + rerun
	}
}

// awaitedID returns why a course must wait for the repair of an id, whose own step comes earlier but is withheld, or "".
func (c *check) awaitedID(f *finding, k course) string {
	withheld := func(name string) bool {
		return f.Name != name && slices.ContainsFunc(c.findings, func(g finding) bool {
			return g.Name == name && !slices.ContainsFunc(g.courses, func(k course) bool { return k.writes() || k.has(report.EditZnode) })
		})
	}
	switch {
	case k.has(report.StartBroker, report.StartEmpty, report.Renumber) && withheld("cluster-id-missing"):
		return "but not before cluster-id-missing is gone, since the broker would make up another cluster id"
	case k.has(report.StartBroker, report.StartEmpty, report.Renumber) && withheld("cluster-id-changed"):
		return "but not before cluster-id-changed is gone, since the broker would exit or take the wrong cluster id"
	case k.has(report.Reassign, report.StartEmpty) && withheld("topic-id-changed"):
		return "no commands until topic-id-changed is gone, since a new replica would keep the wrong id"
	}
	return ""
}

// awaited returns an unusable znode that could change the verdict on a course, or nil.
func (c *check) awaited(f *finding, k course) *zkmeta.Problem {
	// What is denied may have to be repaired before any election, also one by hand or one that ends the other repairs.
	if c.denied != nil && k.has(report.ElectController) && !f.endsMigration() {
		return c.denied
	}
	if !k.writes() {
		return nil
	}
	for _, path := range []string{zkpaths.Controller, zkpaths.Migration, zkpaths.BrokerIDs, zkpaths.DeleteTopics, zkpaths.ReassignPartitions} {
		if p := c.cluster.Problem(path); p != nil && p.Code != zkpaths.OK {
			return p
		}
	}
	// It may be a KRaft controller's. If it cannot be, what must precede the election that replaces it does not wait for that.
	if p := c.cluster.Problem(zkpaths.Controller); p != nil && f.About != p.Path && (c.mayBeKRaft() || !c.precedesElections(*f)) {
		return p
	}
	// Before Kafka 2.4, only the request shows that a partition moves.
	if p := c.cluster.Problem(zkpaths.ReassignPartitions); p != nil && (k.has(report.Reassign) || f.Name == "under-replicated") {
		return p
	}
	// An election or a reassignment may concern any partition, and any state may have a higher controller epoch.
	writesEpoch := slices.ContainsFunc(k.actions, func(a action) bool { return a.path == zkpaths.ControllerEpoch })
	elects := k.has(report.ElectController) && !c.precedesElections(*f)
	if !f.endsMigration() && (writesEpoch || elects || k.has(report.Reassign, report.ElectPreferred)) {
		return c.hidden
	}
	return nil
}

// cautionElection adds what every controller election needs.
func (c *check) cautionElection(k course, repairs []string) course {
	if !k.has(report.ElectController) {
		return k
	}
	if repairs != nil {
		k.do += "; BEFORE the election, finish the earlier steps for " + humanize.Series(repairs) + ", which a failover makes worse"
		k.first = append(k.first, report.Check{Kind: report.Repaired, Findings: repairs})
	}
	// Unlike an unreadable znode, this does not hold the election back: it may be the only way to depose a broker that hangs.
	if unheard := c.unheard(); unheard != nil {
		k.do += "; BEFORE the election, get " + humanize.Brokers(unheard) + " to answer doctor if you can, since an answer may show what a failover makes worse"
	}
	k.do += ElectionCaution(c.cluster)
	return k
}

// cautionRollback names what the election at the end of a rollback needs. No step can have commands for that while a KRaft controller may run.
func (c *check) cautionRollback(k course) course {
	repairs := slicesx.SortedSet(slicesx.Map(slicesx.Filter(c.findings, c.precedesElections), func(f finding) string { return f.Name }))
	if len(repairs) > 0 && k.has(report.ElectController) {
		k.before = append(k.before, "repair every "+humanize.Series(repairs)+" by hand, since a failover makes that worse")
		k.first = append(k.first, report.Check{Kind: report.Repaired, Findings: repairs})
	}
	return k
}

// ElectionCaution returns what to add to a remedy that deletes /controller, or "" if that cannot be Kafka's. Kafka's
// controller shares the session of its broker, and does not recover from being deposed while it takes replicas offline.
func ElectionCaution(cluster *zkmeta.Cluster) string {
	node := cluster.Controller
	b := cluster.Broker(node.Payload.Broker)
	if node.Status != zkmeta.Present || node.Payload.KRaftEpoch != zkpaths.NoKRaftEpoch || b == nil || b.Stat.EphemeralOwner != node.Stat.EphemeralOwner {
		return ""
	}
	return fmt.Sprintf(`; Kafka's controller should be idle at the election: if broker %d then logs "Controller moved to another broker when moving some replicas", restart it`, b.ID)
}

// checkDisksFirst has the reader look at the disks of each broker that a course starts, if it would do harm without records.
// Nothing in ZooKeeper shows that a volume was lost or not mounted while the broker was down, or that an old ISR was put back.
func (c *check) checkDisksFirst(k course) course {
	var where ids
	var needed []string
	// A restart has been judged on the broker's answers, but only for the partitions that could be read.
	blind := !c.whole && c.denied != nil
	judged := k.has(report.StopBroker) && !blind
	for _, a := range k.actions {
		if a.kind != report.StartBroker && a.kind != report.Renumber || judged {
			continue
		}
		for _, id := range a.brokers {
			ps := c.reliedOn(id)
			if ps == nil && c.whole {
				continue
			}
			if blind { // it may be relied on for any partition
				ps = nil
			}
			disks := ids{id}
			if a.kind == report.Renumber {
				disks = a.from
			}
			k.first = append(k.first, report.Check{Kind: report.HasRecords, Brokers: ids{id}, Partitions: ps})
			where, needed = append(where, disks...), append(needed, ps...)
		}
	}
	if where == nil {
		return k
	}
	what := "its folders"
	if c.whole {
		what += " of " + humanize.List(slicesx.SortedSet(needed))
	}
	refrain := "start"
	if k.has(report.StopBroker) {
		refrain = "restart"
	}
	k.before = append(k.before, fmt.Sprintf("check that %s still has %s, and that no other replica has later records (in kafka-dump-log.sh, a leader epoch above all of its own, or the same and a higher offset); "+
		"otherwise do not %s it, and count those replicas as lost, since it could lead and would ERASE those records", anyOf(slicesx.SortedSet(where)), what, refrain))
	return k
}

// compareHistoryFirst is for a course that starts a broker for which a reassignment waits. A follower finds the records to
// truncate by their leader epochs. After an old state was put back, two leaders may have written in the same epoch, so it
// can join the ISR with other records than its leader's. The reassignment would then delete the last copies of those.
func (c *check) compareHistoryFirst(k course) course {
	var where ids
	var all []string
	for _, a := range k.actions {
		if a.kind != report.StartBroker && a.kind != report.Renumber {
			continue
		}
		for _, id := range slicesx.Filter(c.unregistered(), func(id kafka.BrokerID) bool { return slices.Contains(a.brokers, id) }) {
			ps := slicesx.Filter(c.exposure().onBroker[id], func(p partition) bool {
				move := c.health(p).Assignment
				return p.hasState() && !p.inSync(id) && len(move.Removing) > 0 && slices.Contains(move.Target(), id)
			})
			if ps != nil {
				k.first = append(k.first, report.Check{Kind: report.SameHistory, Brokers: ids{id}, Partitions: names(ps)})
				where, all = append(where, id), append(all, names(ps)...)
			}
		}
	}
	if where != nil {
		k.before = append(k.before, fmt.Sprintf("check that wherever %s has another batch of %s than the ISR at the same offset, the ISR's has the higher leader epoch (kafka-dump-log.sh); "+
			"otherwise do not start it with that folder, since it could pass for in sync, and the reassignment would ERASE the other replicas",
			anyOf(slicesx.SortedSet(where)), humanize.List(slicesx.SortedSet(all))))
	}
	return k
}

// reliedOn returns the partitions that a broker could come to lead, and of which others may have records.
func (c *check) reliedOn(id kafka.BrokerID) (all []string) {
	anyFailed := len(c.eligible.FailedReplicas(id)) > 0
	for _, r := range c.risksOf([]action{startWithoutRecords(id)}) {
		leads := r.Leader() == id && slices.Contains(r.Replicas, id) // a controller tells only replicas to lead
		electable := r.inSync(id) || leads || !r.hasState() || c.mayAllowUnclean(r.topic)
		inUse := anyFailed && !c.failed(r.partition, id) // in a log directory that still works
		// After a replica list was overwritten, the controller still has the old replicas follow.
		othersMayHave := len(r.holders) > 0 || c.exposure().differing[r.id()] || c.strayCopies(r.partition) != nil
		if r.kind == emptyLeader && r.leader == id && othersMayHave && electable && !inUse {
			all = append(all, r.String())
		}
	}
	return all
}

// endPlanEarly has doctor run again after an election if later commands rest on znodes that a new controller rewrites,
// after a step that changes what the start of a broker can do, and after one that takes a candidate from an unclean election.
func (c *check) endPlanEarly() {
	outdates, electsUnclean := false, false
	for _, f := range slices.Backward(c.findings) {
		rests := false
		for i, k := range f.courses {
			dropsCandidate := electsUnclean && slices.ContainsFunc(k.actions, action.deregisters)
			if (outdates && k.writes() && k.has(report.ElectController) || c.assignsAbsentBroker(k) || dropsCandidate) && !strings.Contains(k.do, rerun) {
				f.courses[i].do += "; " + rerun
			}
			rests = rests || slices.ContainsFunc(k.actions, func(a action) bool {
				return a.kind == report.WriteState || a.kind == report.KeepTopic || a.path == zkpaths.ReassignPartitions
			})
		}
		outdates, electsUnclean = outdates || rests, electsUnclean || f.proposes(report.ElectUnclean)
	}
}

// offerProbe begins the first step that can change a leader with the advice to ask the brokers. The znodes do not
// show that one of them was edited or put back, or that a deletion was called off.
func (c *check) offerProbe() {
	if c.Ask != nil || c.Source.Kind == "snapshot" || c.liveBrokers() == 0 || c.mayBeKRaft() {
		return
	}
	// When any broker starts, the controller holds an election for each partition that it takes for offline.
	mayBeOffline := slices.ContainsFunc(c.notable, func(p partition) bool { return p.hasState() && (c.leaderless(p) || c.mayBePutBack(p)) })
	for i, f := range c.findings {
		if f.proposes(report.Probe) {
			return
		}
		if f.proposes(report.ElectController, report.ElectUnclean, report.WriteState) || mayBeOffline && f.proposes(report.StartBroker, report.StartEmpty, report.Renumber) {
			c.findings[i].prepend(course{when: inWords("the brokers can be reached from here"), actions: []action{c.command("doctor", "--probe")},
				do: "run doctor again with --probe, before any later step; the znodes alone do not show which replicas have the records"})
			return
		}
	}
}

// mayBePutBack reports whether the state of a partition with a replica that is down is not what the controller would have written.
func (f *facts) mayBePutBack(p partition) bool {
	controller := f.cluster.Controller
	writtenInThisTerm := controller.Status == zkmeta.Present && p.State.Stat.Mzxid > controller.Stat.Czxid
	ofEarlierTerm := p.State.Payload.ControllerEpoch < f.cluster.ControllerEpoch.Payload
	return writtenInThisTerm && slices.ContainsFunc(p.brokers(), f.absent) && (ofEarlierTerm || slices.ContainsFunc(p.isr(), f.absent))
}

// askAboutUnregistered begins the first step that takes brokers for stopped with the case that they are not. ZooKeeper gives
// no session to a client that has seen later data than it has, so after a restore the brokers with the most records look dead.
func (c *check) askAboutUnregistered() {
	var answering ids
	unregistered := c.unregistered()
	for _, id := range unregistered {
		if b := c.answers.Broker(id); b != nil && b.Err == nil {
			answering = append(answering, id)
		}
	}
	takesForStopped := func(k course) bool {
		return slices.ContainsFunc(unregistered, func(id kafka.BrokerID) bool {
			return slices.ContainsFunc(k.actions, func(a action) bool { return slices.Contains(a.brokers, id) }) ||
				slices.ContainsFunc(k.when, func(part report.Condition) bool { return slices.Contains(part.Brokers, id) })
		})
	}
	i := slices.IndexFunc(c.findings, func(f finding) bool { return slices.ContainsFunc(f.courses, takesForStopped) })
	if i < 0 {
		return
	}
	const leave = "do not stop it, and start no other broker, since it may have records that ZooKeeper does not know of; "
	ask := course{when: fact(report.Running, "the process of "+anyOf(unregistered)+" still runs (check this FIRST)", unregistered, nil), actions: []action{askDirectly(unregistered)},
		do: leave + "run doctor again with its address in --bootstrap-server, before any later step"}
	if answering != nil {
		ask = course{when: fact(report.Running, anyOf(answering)+" still answers, as it just did", answering, nil), question: true,
			do: leave + "if ZooKeeper was restored from a backup, follow docs/recovery.md, and otherwise repair the broker's connection to ZooKeeper; " + rerun}
	}
	c.findings[i].prepend(ask)
}
