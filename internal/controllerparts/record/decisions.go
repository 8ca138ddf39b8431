package record

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// ReassignmentObserver follows reassignments. It must copy the slices that it keeps.
type ReassignmentObserver interface {
	ReassignmentStored(tp kafka.TopicPartition, from, to kafka.ReplicaAssignment)
	ReassignmentCompleted(tp kafka.TopicPartition, replicas []kafka.BrokerID)
}

// ReassignmentStored reports that p is about to get a new assignment in memory.
func (r *Recorder) ReassignmentStored(p *statemachine.Partition, to kafka.ReplicaAssignment) {
	if r.reassignments != nil {
		r.reassignments.ReassignmentStored(p.TopicPartition, p.Assignment, to)
	}
}

// ReassignmentCompleted reports that p has reached its target replicas.
func (r *Recorder) ReassignmentCompleted(p *statemachine.Partition) {
	if r.Observed() {
		r.now.Reassigned++
	}
	if r.reassignments != nil {
		r.reassignments.ReassignmentCompleted(p.TopicPartition, p.Assignment.Replicas)
	}
}

// TopicDeleted reports that a topic that was queued for deletion is gone.
func (r *Recorder) TopicDeleted(name string) {
	if r.Observed() {
		r.now.DeletedTopics = append(r.now.DeletedTopics, name)
	}
}

// Reason says why state znodes are written.
type Reason struct {
	Cause        string
	rule, chosen string
	strategy     statemachine.Strategy
	Elects       bool // strategy has chosen the leader
	BumpsEpoch   bool // the write is for a new leader epoch, in which the state machine takes no part
}

var (
	FirstLeader    = Reason{Cause: "new", rule: "spec/controller.md §4.4", Elects: true}
	ReplicaOffline = Reason{Cause: "replica-offline", rule: "spec/controller.md §5.4"}
	LeaderAsked    = Reason{Cause: "alter-partition", rule: "spec/controller.md §7.12"}
	EpochBump      = Reason{Cause: "epoch-bump", rule: "spec/controller.md §7.9", strategy: statemachine.ReassignElection, BumpsEpoch: true}
	HandOver       = Reason{Cause: "reassign", rule: "spec/controller.md §7.9", strategy: statemachine.ReassignElection,
		chosen: "the first live in-sync replica that is kept"}
	FollowerLeftOut = Reason{Cause: "follower-left-out", rule: "spec/controller.md §7.12", BumpsEpoch: true}
)

// ElectedBy returns the Reason of an election.
func ElectedBy(s statemachine.Strategy) Reason {
	return Reason{Cause: s.String(), rule: "spec/controller.md §4.7", strategy: s, Elects: true}
}

// Decided tells the observers of a write that has just succeeded.
func (r *Recorder) Decided(p *statemachine.Partition, before, after kafka.Leadership, why Reason, unclean bool) {
	order := r.NextOrder()
	for _, o := range r.observers {
		o.Decided(Decision{Topic: p.TopicPartition.Topic, Partition: p.TopicPartition.Partition, Replicas: p.Assignment.Replicas,
			Before: before, After: after, Cause: why.Cause, Chosen: why.chosen, Rule: why.rule, Unclean: unclean, Order: order})
	}
}

// Partition records a committed change, whose transition is s. zk holds the states that it was planned from.
func (r *Recorder) Partition(ch statemachine.PartitionChange, s transition.Step, why Reason, zk map[*statemachine.Partition]statemachine.ZKState) {
	if ch.Leadership == nil {
		r.Routine(s)
		return
	}
	before := zk[ch.Partition].Leadership
	electedFrom, strategy := before, why.strategy.String()
	if ch.IsNew {
		why, electedFrom, strategy = FirstLeader, *ch.Leadership, ""
	}
	if why == FollowerLeftOut { // its zero strategy would read as an election
		strategy = why.Cause
	}
	if why.Elects {
		why.chosen = r.state.Why(ch.Partition, electedFrom, why.strategy)
	}
	r.Decided(ch.Partition, before, *ch.Leadership, why, ch.Unclean)
	if r.on() && r.admitNotable() {
		l := *ch.Leadership // copied: the record outlives the event
		l.ISR = slices.Clone(l.ISR)
		r.now.Transitions = append(r.now.Transitions, Transition{Who: ch.TopicPartition.String(), From: ch.From.String(), To: ch.To.String(),
			Cause: strategy, Chosen: why.chosen, Rule: why.rule, Leadership: &l, Unclean: ch.Unclean, Order: s.Order})
	}
}
