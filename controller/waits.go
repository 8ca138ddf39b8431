package controller

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/edits"
	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A topic's creation, reassignments and deletion can each wait for a broker. These waits are derived from memory at
// the end of an event, so a new controller finds them too, and no handler has to know which of them it ends.

// topicReview says which topics are checked for waits at the end of the event.
type topicReview struct {
	topics  map[string]bool
	started bool // all topics have been checked in this term
}

// The beginnings of the keys of a topic's waits. No path begins like them.
const creationWait, moveWait, deletionWait = "creation of ", "reassignment of ", "deletion of "

// review has a topic checked for waits at the end of the event.
func (c *Controller) review(topic string) {
	if c.toReview.topics == nil {
		c.toReview.topics = map[string]bool{}
	}
	c.toReview.topics[topic] = true
}

// reviewEndedMove is review for a move that has ended. It saves the work in a large plan that nothing holds up.
func (c *Controller) reviewEndedMove(topic string) {
	if c.problems.AnyOpen() && c.problems.IsOpen(moveWait+topic) {
		c.review(topic)
	}
}

// tellWaits tells the waits that ev has begun, changed or ended.
func (c *Controller) tellWaits(ev events.Event) {
	if !c.ready {
		return
	}
	all := !c.toReview.started
	switch ev.(type) {
	case events.BrokerChange, events.BrokerModifications, disksDescribed:
		all = true
	}
	if !all && len(c.toReview.topics) == 0 {
		return
	}
	if all {
		for _, t := range c.state.Topics() {
			c.tellWaitsOf(t)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.toReview.topics)) {
		if t := c.state.Topic(name); t != nil {
			c.tellWaitsOf(t)
			continue
		}
		for _, kind := range []string{creationWait, moveWait, deletionWait} {
			c.problems.End(kind + name)
		}
	}
	c.toReview = topicReview{started: true}
}

func (c *Controller) tellWaitsOf(t *statemachine.Topic) {
	for _, w := range [...]struct {
		kind, message string
		find          func(*Controller, *statemachine.Topic) *Problem
	}{
		{creationWait, "new partitions wait for their first leader", (*Controller).creationWait},
		{moveWait, "reassignment waits", (*Controller).moveWait},
		{deletionWait, "deletion of the topic waits", (*Controller).deletionWait},
	} {
		if p := w.find(c, t); p != nil {
			p.Outcome, p.Topic = Waits, t.Name
			c.problems.ReportWhile(w.kind+t.Name, problem.Warning(w.message, logrus.Fields{"topic": t.Name}), *p, nil)
		} else if c.problems.AnyOpen() {
			c.problems.End(w.kind + t.Name)
		}
	}
}

// creationWait returns why partitions of t have not got their first leader, or nil.
func (c *Controller) creationWait(t *statemachine.Topic) *Problem {
	if t.Damaged || c.state.Queued(t.Name) {
		return nil
	}
	if len(t.Partitions()) == 0 && t.Czxid != 0 {
		return &Problem{Subject: creationWait + t.Name, Path: zkpaths.TopicPath(t.Name), Reason: `its znode has no entry under "partitions"`,
			Remedy: `set the znode to an assignment such as {"version":1,"partitions":{"0":[1,2]}}, or delete it`}
	}
	var ps []*statemachine.Partition
	var absent []kafka.BrokerID
	correctable, unwritten := true, false
	for _, p := range t.Partitions() {
		if p.State != statemachine.NewPartition || p.HasLeadership || c.damage.StateUnusable(p.TopicPartition) {
			continue
		}
		if slices.ContainsFunc(p.Assignment.Replicas, func(id kafka.BrokerID) bool { return c.state.Online(p, id) }) {
			if c.witness.HoldsAll() || slices.ContainsFunc(p.Assignment.Replicas, c.state.Unverified) {
				continue // the election is yet to come
			}
			unwritten = true
		} else {
			absent = append(absent, p.Assignment.Replicas...)
		}
		ps, correctable = append(ps, p), correctable && c.edits.NeverLed(p)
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
		p.Reason, p.Remedy = c.absence(p.Brokers), "start a broker of each partition; if the ids are wrong, "+correct
	case unwritten:
		p.Reason = "the state znode could not be created"
		p.Remedy = "check the ACLs of " + p.Path + ", and for a state that an earlier topic has left below it; then delete /controller, so that the next controller tries again"
	default:
		p.Reason, p.Remedy = "the replica list is empty", correct
	}
	return p
}

// moveWait returns the absent brokers that reassignments of t wait for, or nil. Followers that copy records are no wait.
func (c *Controller) moveWait(t *statemachine.Topic) *Problem {
	if !c.state.AnyMoving() {
		return nil
	}
	var ps []*statemachine.Partition
	var absent []kafka.BrokerID
	for _, p := range t.Partitions() {
		if !p.Assignment.Reassigning() || !c.state.Moving(p.TopicPartition) {
			continue
		}
		before := len(absent)
		for _, id := range p.Assignment.Replicas {
			if !c.state.Registered(id) && !slices.Contains(p.Assignment.Removing, id) {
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
	p.Path, p.Reason = zkpaths.ReassignPartitions, c.absence(p.Brokers)
	p.Remedy = "start " + humanize.Brokers(p.Brokers) + "; if an id is wrong, " + c.howToReplaceMove()
	return p
}

// howToReplaceMove says how a running reassignment gets another target.
func (c *Controller) howToReplaceMove() string {
	const replace = "delete " + zkpaths.ReassignPartitions + " and create it with the right replicas"
	if c.policy == reassign.TwelveSteps {
		return replace + ", and then delete /controller: below protocol version 2.4, only a new controller replaces a running reassignment"
	}
	return replace
}

// deletionWait returns why the deletion of t cannot go on, or nil.
func (c *Controller) deletionWait(t *statemachine.Topic) *Problem {
	if !c.state.Ineligible(t.Name) {
		return nil
	}
	var absent []kafka.BrokerID
	for _, p := range t.Partitions() {
		for _, id := range p.Assignment.Replicas {
			if !c.state.Online(p, id) && p.Replica(id) != statemachine.ReplicaDeletionSuccessful {
				absent = append(absent, id)
			}
		}
	}
	p := &Problem{Subject: deletionWait + t.Name, Path: zkpaths.DeleteTopicPath(t.Name), Brokers: slicesx.SortedSet(absent),
		Reason: "a broker has not deleted its replicas", Remedy: "look for the reason in the brokers' logs, and restart that broker"}
	if len(absent) == 0 {
		return p
	}
	otherwise := "if that is not possible, run doctor"
	if !slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return !c.edits.NeverLed(p) }) {
		otherwise = "or delete " + zkpaths.TopicPath(t.Name) + " itself, since the topic has never had a leader"
	}
	p.Reason, p.Remedy = c.absence(p.Brokers), fmt.Sprintf("start %s; %s", humanize.Brokers(p.Brokers), otherwise)
	return p
}

// absence says why brokers cannot serve their replicas.
func (c *Controller) absence(ids []kafka.BrokerID) string {
	verb, state := " is ", ""
	if len(ids) > 1 {
		verb = " are "
	}
	if slices.ContainsFunc(ids, c.state.Registered) {
		state = "down, shutting down or without a log directory"
	}
	return humanize.Brokers(ids) + verb + cmp.Or(state, "not registered")
}
