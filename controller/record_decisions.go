package controller

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Decision is a successful write of a partition's state znode, with its reason.
type Decision struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	Before    kafka.Leadership `json:"before,omitzero"` // zero if Cause is "new"
	After     kafka.Leadership `json:"after"`
	// Cause is the name of a statemachine.Strategy, or "new", "replica-offline", "alter-partition" or "epoch-bump".
	Cause   string `json:"cause"`
	Chosen  string `json:"chosen,omitempty"` // for an election: see statemachine.Context.Why
	Rule    string `json:"rule"`             // a section of the specification
	Unclean bool   `json:"outside_isr,omitempty"`
	Order   int    `json:"order,omitempty"` // as in Transition
}

// DecisionObserver follows a controller at a fraction of the cost of SetRecorder. Its methods run on the event loop
// and must not block.
type DecisionObserver interface {
	// Decided reports a decision of the current event. It must copy the slices that it keeps.
	Decided(Decision)
	// Handled reports the end of an event. Unless the controller is also recorded, the Record has no reads,
	// writes or transitions, its requests only count their partitions, and only a ControlledShutdown has About.
	Handled(Record)
}

// AddDecisionObserver adds an observer. Call it before events are handled.
func (c *Controller) AddDecisionObserver(o DecisionObserver) {
	c.rec.observers = append(c.rec.observers, o)
}

// reassignmentObserver follows reassignments. It must copy the slices that it keeps.
type reassignmentObserver interface {
	ReassignmentStored(tp kafka.TopicPartition, from, to kafka.ReplicaAssignment)
	ReassignmentCompleted(tp kafka.TopicPartition, replicas []kafka.BrokerID)
}

func (r *recorder) reassignmentStored(p *statemachine.Partition, to kafka.ReplicaAssignment) {
	if r.reassignments != nil {
		r.reassignments.ReassignmentStored(p.TopicPartition, p.Assignment, to)
	}
}

func (r *recorder) reassignmentCompleted(p *statemachine.Partition) {
	if r.observed() {
		r.now.Reassigned++
	}
	if r.reassignments != nil {
		r.reassignments.ReassignmentCompleted(p.TopicPartition, p.Assignment.Replicas)
	}
}

// reason says why state znodes are written.
type reason struct {
	cause, rule, chosen string
	strategy            statemachine.Strategy
	elects              bool // strategy has chosen the leader
}

var (
	firstLeader    = reason{cause: "new", rule: "spec/controller.md §4.4", elects: true}
	replicaOffline = reason{cause: "replica-offline", rule: "spec/controller.md §5.4"}
	leaderAsked    = reason{cause: "alter-partition", rule: "spec/controller.md §7.12"}
	epochBump      = reason{cause: "epoch-bump", rule: "spec/controller.md §7.9", strategy: statemachine.ReassignElection}
	handOver       = reason{cause: "reassign", rule: "spec/controller.md §7.9", strategy: statemachine.ReassignElection,
		chosen: "the first live in-sync replica that is kept"}
)

func electedBy(s statemachine.Strategy) reason {
	return reason{cause: s.String(), rule: "spec/controller.md §4.7", strategy: s, elects: true}
}

// decided tells the observers of a write that has just succeeded.
func (r *recorder) decided(p *statemachine.Partition, before, after kafka.Leadership, why reason, unclean bool) {
	order := r.nextOrder()
	for _, o := range r.observers {
		o.Decided(Decision{Topic: p.TopicPartition.Topic, Partition: p.TopicPartition.Partition, Replicas: p.Assignment.Replicas,
			Before: before, After: after, Cause: why.cause, Chosen: why.chosen, Rule: why.rule, Unclean: unclean, Order: order})
	}
}

// partition records a committed change, whose transition is s. zk holds the states that it was planned from.
func (r *recorder) partition(ch statemachine.PartitionChange, s transition.Step, why reason, zk states) {
	if ch.Leadership == nil {
		r.routine(s)
		return
	}
	before := zk[ch.Partition].Leadership
	electedFrom, strategy := before, why.strategy.String()
	if ch.IsNew {
		why, electedFrom, strategy = firstLeader, *ch.Leadership, ""
	}
	if why.elects {
		why.chosen = r.c.state.Why(ch.Partition, electedFrom, why.strategy)
	}
	r.decided(ch.Partition, before, *ch.Leadership, why, ch.Unclean)
	if r.on() && r.admitNotable() {
		l := *ch.Leadership // copied: the record outlives the event
		l.ISR = slices.Clone(l.ISR)
		r.now.Transitions = append(r.now.Transitions, Transition{Who: ch.TopicPartition.String(), From: ch.From.String(), To: ch.To.String(),
			Cause: strategy, Chosen: why.chosen, Rule: why.rule, Leadership: &l, Unclean: ch.Unclean, Order: s.Order})
	}
}
