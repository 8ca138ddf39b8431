package controller

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// A large reassignment is many small events, so a limit for each event would not keep it from flooding the log.
const (
	stateLogLines  = 200
	stateLogPeriod = time.Minute
)

// transitionObserver gets the transitions of each event, before a DecisionObserver's Handled. It must copy what it keeps.
type transitionObserver interface{ Transitioned(*transition.List) }

// stateChanges has the transitions of both state machines on their way to the log and the timeline.
type stateChanges struct {
	event    transition.List
	run      replicaRun
	traced   bool               // each transition is logged on its own
	observer transitionObserver // may be nil

	since time.Time       // when the period began
	lines int             // logged in it
	held  transition.List // counts those that came after its last line
}

// replicaRun is the kind of a large event's latest replica transition. Nearly all that follow are of the same kind,
// and only have to be counted; building a Step for each would slow a failover by several percent.
type replicaRun struct {
	open     bool
	from, to statemachine.ReplicaState
	cause    string
	index    int // of its count
}

func partitionStep(tp kafka.TopicPartition, from, to statemachine.PartitionState, cause string) transition.Step {
	return transition.Step{Topic: tp.Topic, Partition: tp.Partition, Broker: transition.NoBroker,
		Kind: transition.Kind{From: from.String(), To: to.String(), Cause: cause}}
}

// notePartition reports that p is about to enter a state without a plan of the state machine.
func (c *Controller) notePartition(p *statemachine.Partition, to statemachine.PartitionState, cause string) {
	s := partitionStep(p.TopicPartition, p.State, to, cause)
	c.noteStep(s)
	c.rec.routine(s)
}

// noteReplica reports that r is about to enter a state.
func (c *Controller) noteReplica(r statemachine.Replica, to statemachine.ReplicaState, cause string) {
	from, run := r.Replica(r.Broker), &c.changes.run
	if run.open && run.from == from && run.to == to && run.cause == cause && c.rec.skipsRoutine() {
		c.changes.event.AddOmitted(run.index)
		return
	}
	s := transition.Step{Topic: r.TopicPartition.Topic, Partition: r.TopicPartition.Partition, Broker: r.Broker,
		Kind: transition.Kind{From: from.String(), To: to.String(), Cause: cause}}
	c.noteStep(s)
	c.rec.routine(s)
	if c.changes.event.OmittedTransitions > 0 && !c.changes.traced {
		*run = replicaRun{open: true, from: from, to: to, cause: cause, index: c.changes.event.IndexOf(s.Kind)}
	}
}

func (c *Controller) noteStep(s transition.Step) {
	c.changes.event.Add(s)
	if c.changes.traced {
		c.log.WithField("controller_epoch", c.state.Epoch).Trace("state change: " + s.String())
	}
}

// reportStateChanges ends an event that began at now.
func (c *Controller) reportStateChanges(event string, now time.Time) {
	s := &c.changes
	if s.observer != nil {
		s.observer.Transitioned(&s.event)
	}
	if s.event.Total()+s.held.Total() > 0 && enabled(c.log, logrus.InfoLevel) {
		c.logStateChanges(event, now)
	}
	s.event.Reset()
	s.run = replicaRun{}
	if !c.active {
		*s = stateChanges{observer: s.observer}
	}
}

func (c *Controller) logStateChanges(event string, now time.Time) {
	s := &c.changes
	if now.Sub(s.since) >= stateLogPeriod || !c.active { // a standby may see no further event
		for _, line := range s.held.CountLines() {
			c.log.WithField("since", s.since.Format(time.RFC3339)).Info("state changes that were only counted: " + line)
		}
		s.since, s.lines = now, 0
		s.held.Reset()
	}
	if s.lines >= stateLogLines {
		if s.held.Total() == 0 {
			c.log.Info("too many state changes; they are only counted for up to a minute, and level trace logs each")
		}
		s.held.AddCounts(&s.event)
		return
	}
	lines, summarized := s.event.Brief()
	if summarized {
		lines = append(lines, humanize.Counted(s.event.Total(), "transition")+"; level trace logs each")
	}
	log := c.log.WithField("event", event)
	for _, line := range lines {
		log.Info("state change: " + line)
	}
	s.lines += len(lines)
}
