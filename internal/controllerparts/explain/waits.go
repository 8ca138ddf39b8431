package explain

import (
	"fmt"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A topic's creation, reassignments and deletion can each wait for a broker. These waits are derived from memory at
// the end of an event, so a new controller finds them too, and no handler has to know which of them it ends.

// The beginnings of the keys of a topic's waits. No path begins like them.
const creationWait, moveWait, deletionWait = "creation of ", "reassignment of ", "deletion of "

// Review has a topic checked for waits at the end of the event.
func (x *Explainer) Review(topic string) {
	if x.toReview == nil {
		x.toReview = map[string]bool{}
	}
	x.toReview[topic] = true
}

// ReviewEndedMove is Review for a reassignment that has ended. It saves the work in a large plan that nothing holds up.
func (x *Explainer) ReviewEndedMove(topic string) {
	if x.problems.AnyOpen() && x.problems.IsOpen(moveWait+topic) {
		x.Review(topic)
	}
}

// Facts is what Waits needs to know besides the state.
type Facts struct {
	BrokersChanged bool // so any topic may wait, or no longer
	AllHeld        bool // all events wait for a witness, so elections are yet to come
	Policy         reassignment.Policy
}

// Waits reports the waits that an event has begun, changed or ended.
func (x *Explainer) Waits(f Facts) {
	if f.BrokersChanged || !x.reviewedAll {
		for _, t := range x.state.Topics() {
			x.waitsOf(t, f)
		}
		x.reviewedAll = true
	}
	if len(x.toReview) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(x.toReview)) {
		if t := x.state.Topic(name); t != nil {
			x.waitsOf(t, f)
			continue
		}
		for _, kind := range []string{creationWait, moveWait, deletionWait} {
			x.problems.End(kind + name)
		}
	}
	x.toReview = nil
}

func (x *Explainer) waitsOf(t *statemachine.Topic, f Facts) {
	x.setWait(t, creationWait, "new partitions wait for their first leader", x.creationWait(t, f.AllHeld))
	x.setWait(t, moveWait, "reassignment waits", x.moveWait(t, f.Policy))
	x.setWait(t, deletionWait, "deletion of the topic waits", x.deletionWait(t))
}

// setWait reports one kind of wait of a topic, or ends it if p is nil.
func (x *Explainer) setWait(t *statemachine.Topic, kind, message string, p *problem.Problem) {
	if p != nil {
		p.Outcome, p.Topic = problem.Waits, t.Name
		x.problems.ReportWhile(kind+t.Name, problem.Warning(message, logrus.Fields{"topic": t.Name}), *p, nil)
	} else if x.problems.AnyOpen() {
		x.problems.End(kind + t.Name)
	}
}

// creationWait returns why partitions of t have not got their first leader, or nil.
func (x *Explainer) creationWait(t *statemachine.Topic, allHeld bool) *problem.Problem {
	if t.Damaged || x.state.Queued(t.Name) {
		return nil
	}
	if len(t.Partitions()) == 0 && t.Czxid != 0 {
		return &problem.Problem{Subject: creationWait + t.Name, Path: zkpaths.TopicPath(t.Name), Reason: `its znode has no entry under "partitions"`,
			Remedy: `set the znode to an assignment such as {"version":1,"partitions":{"0":[1,2]}}, or delete it`}
	}
	var ps []*statemachine.Partition
	var absent []kafka.BrokerID
	correctable, unwritten := true, false
	for _, p := range t.Partitions() {
		if p.State != statemachine.NewPartition || p.HasLeadership || x.damage.StateUnusable(p.TopicPartition) {
			continue
		}
		if slices.ContainsFunc(p.Assignment.Replicas, func(id kafka.BrokerID) bool { return x.state.Online(p, id) }) {
			if allHeld || slices.ContainsFunc(p.Assignment.Replicas, x.state.Unverified) {
				continue // the election is yet to come
			}
			unwritten = true
		} else {
			absent = append(absent, p.Assignment.Replicas...)
		}
		ps, correctable = append(ps, p), correctable && x.edits.NeverLed(p)
	}
	if len(ps) == 0 {
		return nil
	}
	p := problem.OfPartitions(creationWait, ps, absent)
	p.Path = zkpaths.TopicPath(t.Name)
	correct := "correct " + p.Path + " with set"
	if !correctable {
		correct += " and " + edits.RereadByElection
	}
	switch {
	case len(absent) > 0:
		p.Reason, p.Remedy = x.absence(p.Brokers), "start a broker of each partition; if the ids are wrong, "+correct
	case unwritten:
		p.Reason = "the state znode could not be created"
		p.Remedy = "check the ACLs of " + p.Path + ", and for a state that an earlier topic has left below it; to have it tried again, " + problem.SafeFailover
	default:
		p.Reason, p.Remedy = "the replica list is empty", correct
	}
	return p
}

// moveWait returns the absent brokers that reassignments of t wait for, or nil. Followers that copy records are no wait.
func (x *Explainer) moveWait(t *statemachine.Topic, policy reassignment.Policy) *problem.Problem {
	if !x.state.AnyMoving() {
		return nil
	}
	var ps []*statemachine.Partition
	var absent []kafka.BrokerID
	for _, p := range t.Partitions() {
		if !p.Assignment.Reassigning() || !x.state.Moving(p.TopicPartition) {
			continue
		}
		before := len(absent)
		for _, id := range p.Assignment.Replicas {
			if !x.state.Registered(id) && !slices.Contains(p.Assignment.Removing, id) {
				absent = append(absent, id)
			}
		}
		if len(absent) > before {
			ps = append(ps, p)
		}
	}
	if len(ps) == 0 {
		return nil
	}
	p := problem.OfPartitions(moveWait, ps, absent)
	p.Path, p.Reason = zkpaths.ReassignPartitions, x.absence(p.Brokers)
	p.Remedy = "start " + humanize.Brokers(p.Brokers) + "; if an id is wrong, " + howToReplaceMove(policy)
	return p
}

// howToReplaceMove says how a running reassignment gets another target.
func howToReplaceMove(policy reassignment.Policy) string {
	const replace = "delete " + zkpaths.ReassignPartitions + " and create it with the right replicas"
	if policy == reassignment.TwelveSteps {
		return replace + ", and then " + problem.ElectController + ": below protocol version 2.4, only a new controller replaces a running reassignment"
	}
	return replace
}

// deletionWait returns why the deletion of t cannot go on, or nil.
func (x *Explainer) deletionWait(t *statemachine.Topic) *problem.Problem {
	if !x.state.Ineligible(t.Name) {
		return nil
	}
	var absent []kafka.BrokerID
	anyUnverified := false
	for _, p := range t.Partitions() {
		for _, id := range p.Assignment.Replicas {
			switch {
			case p.Replica(id) == statemachine.ReplicaDeletionSuccessful:
			case !x.state.Online(p, id):
				absent = append(absent, id)
			case x.state.Unverified(id):
				anyUnverified = true
			}
		}
	}
	if len(absent) == 0 && anyUnverified {
		return nil // the deletion goes on when that broker has listed its folders; the guard reports it if that takes long
	}
	p := &problem.Problem{Subject: deletionWait + t.Name, Path: zkpaths.DeleteTopicPath(t.Name), Brokers: slicesx.SortedSet(absent),
		Reason: "a broker has not deleted its replicas", Remedy: "look for the reason in the brokers' logs, and restart that broker"}
	if len(absent) == 0 {
		return p
	}
	otherwise := "if that is not possible, run doctor"
	if !slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return !x.edits.NeverLed(p) }) {
		otherwise = "or delete " + zkpaths.TopicPath(t.Name) + " itself, since the topic has never had a leader"
	}
	p.Reason, p.Remedy = x.absence(p.Brokers), fmt.Sprintf("start %s; %s", humanize.Brokers(p.Brokers), otherwise)
	return p
}
