// Package transition collects the transitions of the partition and replica state machines that one event made, and
// puts them into words. The controller's log, the timeline and the dashboard all show them this way.
package transition

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// NoBroker is the Broker of a partition's Step.
const NoBroker kafka.BrokerID = -1

// MaxListed is how many steps a List keeps.
const MaxListed = 1000

// Kind is a pair of states, under Kafka's names. Its Cause is statemachine.Loaded or statemachine.Forgotten if the
// change bypasses the state machines' tables, as in Kafka.
type Kind struct {
	From  string `json:"from"`
	To    string `json:"to"`
	Cause string `json:"cause,omitempty"`
}

// OfReplica reports whether the states are those of the replica state machine.
func (k Kind) OfReplica() bool { return strings.Contains(k.To, "Replica") }

// Step is one transition of a partition or a replica.
type Step struct {
	Topic     string         `json:"topic"`
	Partition int32          `json:"partition"`
	Broker    kafka.BrokerID `json:"broker"`
	Kind
	Order int `json:"-"` // as in record.Transition
}

// Name returns the partition.
func (s Step) Name() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: s.Topic, Partition: s.Partition}
}

// Count says how often a kind of transition happened.
type Count struct {
	Kind
	Count int `json:"count"`
}

// List has the transitions of an event. Its size is bounded, however large the event is.
type List struct {
	Transitions        []Step  `json:"transitions,omitempty"`         // the first ones, in order
	TransitionCounts   []Count `json:"transition_counts,omitempty"`   // also of omitted ones, if their kinds are known
	OmittedTransitions int     `json:"omitted_transitions,omitempty"` // not in Transitions
}

// Add counts a step, and lists it if there is room.
func (l *List) Add(s Step) {
	l.count(s.Kind, 1)
	if len(l.Transitions) < MaxListed {
		l.Transitions = append(l.Transitions, s)
	} else {
		l.OmittedTransitions++
	}
}

// AddOmitted is a faster Add for a full list. It takes the result of IndexOf.
func (l *List) AddOmitted(kind int) {
	l.TransitionCounts[kind].Count++
	l.OmittedTransitions++
}

func (l *List) count(k Kind, n int) {
	for i := len(l.TransitionCounts) - 1; i >= 0; i-- { // steps come in runs of the newest kind
		if c := &l.TransitionCounts[i]; c.Kind == k {
			c.Count += n
			return
		}
	}
	l.TransitionCounts = append(l.TransitionCounts, Count{k, n})
}

// AddCounts adds the transitions of another list without listing them.
func (l *List) AddCounts(other *List) {
	for _, c := range other.TransitionCounts {
		l.count(c.Kind, c.Count)
	}
	l.OmittedTransitions += other.Total()
}

// Reset empties the list and keeps its memory.
func (l *List) Reset() {
	clear(l.Transitions) // or they would hold on to the names of deleted topics
	*l = List{Transitions: l.Transitions[:0], TransitionCounts: l.TransitionCounts[:0]}
}

// Total returns the number of transitions, listed or not.
func (l *List) Total() int { return len(l.Transitions) + l.OmittedTransitions }

// Uncounted returns the number of transitions whose kind is unknown.
func (l *List) Uncounted() int {
	n := l.Total()
	for _, c := range l.TransitionCounts {
		n -= c.Count
	}
	return n
}

// Only returns a list of the steps that keep accepts. Nothing says whether it would accept the omitted ones, so they
// remain omitted, and their kinds are no longer counted.
func (l *List) Only(keep func(Step) bool) List {
	only := List{OmittedTransitions: l.OmittedTransitions}
	for _, s := range l.Transitions {
		if keep(s) {
			only.Add(s)
		}
	}
	return only
}

// IndexOf returns the position of a kind in TransitionCounts, or -1.
func (l *List) IndexOf(k Kind) int {
	return slices.IndexFunc(l.TransitionCounts, func(c Count) bool { return c.Kind == k })
}
