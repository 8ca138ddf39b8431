package timeline

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// addTransitions adds the transitions of a logged event, and those that failed. The log also has a row for each
// raised leader epoch, in which the state machine takes no part.
func (e *Event) addTransitions(rec *eventlog.Event) {
	type write struct {
		partition kafka.TopicPartition
		epoch     int32
	}
	bumps := map[write]bool{}
	for _, c := range e.Changes {
		if c.Cause == CauseEpochBump || c.Cause == CauseFollowerLeftOut {
			bumps[write{c.Name(), c.To.Epoch}] = true
		}
	}
	for _, t := range rec.Transitions {
		partition, broker, _ := strings.Cut(t.Who, "/")
		if t.Error != "" {
			e.Failures = append(e.Failures, Failure{partition, t.Error})
			continue
		}
		tp, err := kafka.ParseTopicPartition(partition)
		if err != nil {
			continue
		}
		if t.Leadership != nil && bumps[write{tp, t.Leadership.LeaderEpoch}] {
			delete(bumps, write{tp, t.Leadership.LeaderEpoch})
			continue
		}
		s := transition.Step{Topic: tp.Topic, Partition: tp.Partition, Broker: transition.NoBroker, Kind: transition.Kind{From: t.From, To: t.To}, Order: t.Order}
		if id, err := strconv.ParseInt(broker, 10, 32); err == nil {
			s.Broker = kafka.BrokerID(id)
		}
		if t.Cause == statemachine.Loaded || t.Cause == statemachine.Forgotten { // the others name an election
			s.Cause = t.Cause
		}
		e.List.Add(s)
	}
	e.OmittedTransitions += max(rec.OmittedTransitions-len(bumps), 0)
}

// transitionLines words an event's transitions: all that it lists if full is set, and otherwise only a few.
func transitionLines(l *transition.List, full bool) []string {
	lines, summarized := l.Brief()
	switch counted, listed := l.Total()-l.Uncounted(), len(l.Transitions); {
	case !summarized:
	case full && counted == listed:
		lines = slicesx.Map(l.Paths(), transition.Path.String)
	case full:
		lines = append(slicesx.Map(l.Paths(), transition.Path.String), lines...)
		lines = append(lines, fmt.Sprintf("%d transitions, of which the first %d are listed", counted, listed))
	case counted == listed:
		lines = append(lines, fmt.Sprintf("%d transitions (--all lists them)", counted))
	default:
		lines = append(lines, fmt.Sprintf("%d transitions (--all lists the first %d)", counted, listed))
	}
	if n := l.Uncounted(); n > 0 {
		lines = append(lines, "the source has no details of "+humanize.Counted(n, "more transition")+" of this event")
	}
	return lines
}

// transitionsIn returns the part of a list that concerns a scope.
func (s Scope) transitionsIn(l *transition.List) transition.List {
	if s.Topic == "" {
		return *l
	}
	return l.Only(func(step transition.Step) bool { return s.has(step.Name()) })
}

// transitionsOn returns the transitions of a broker's replicas, and those of the partitions that they or the event's
// changes belong to.
func (e *Event) transitionsOn(id kafka.BrokerID) transition.List {
	if len(e.Transitions) == 0 {
		return e.List
	}
	its := map[kafka.TopicPartition]bool{}
	for _, c := range e.Changes {
		its[c.Name()] = true
	}
	for _, s := range e.Transitions {
		its[s.Name()] = its[s.Name()] || s.Broker == id
	}
	return e.List.Only(func(s transition.Step) bool { return s.Broker == id || !s.OfReplica() && its[s.Name()] })
}

// packTransitions returns a copy of l that omits all steps, and the steps at about seven bytes each, or nil if it has none.
func packTransitions(l *transition.List) (transition.List, *packed) {
	rest := transition.List{OmittedTransitions: l.Total()}
	if len(l.Transitions) == 0 {
		return rest, nil
	}
	rest.TransitionCounts = slices.Clone(l.TransitionCounts)
	var p packer
	for _, s := range l.Transitions {
		p.word(s.Topic)
		p.number(s.Partition)
		p.number(int32(s.Broker))
		p.number(int32(l.IndexOf(s.Kind)))
		p.number(int32(s.Order))
	}
	return rest, new(p.take())
}

// Transitions returns the event's transitions within a scope.
func (k *Kept) Transitions(s Scope) transition.List {
	l := k.event.List
	if k.steps == nil {
		return l
	}
	l.Transitions = slices.Collect(k.eachTransition)
	l.OmittedTransitions -= len(l.Transitions)
	return s.transitionsIn(&l)
}

// HasTransition reports whether the event lists a transition within a scope and, unless broker is nil, of that
// broker's replicas.
func (k *Kept) HasTransition(s Scope, broker *kafka.BrokerID) bool {
	if k.steps == nil || s.Topic != "" && !s.isPattern() && !slices.Contains(k.steps.words, s.Topic) {
		return false
	}
	for step := range k.eachTransition {
		if s.has(step.Name()) && (broker == nil || step.Broker == *broker) {
			return true
		}
	}
	return false
}

func (k *Kept) eachTransition(yield func(transition.Step) bool) {
	for _, block := range k.steps.blocks {
		for u := unpacker(block); len(u) > 0; {
			topic, partition, broker, kind := u.number(), u.number(), u.number(), u.number()
			s := transition.Step{Topic: k.steps.words[topic], Partition: partition, Broker: kafka.BrokerID(broker),
				Kind: k.event.TransitionCounts[kind].Kind, Order: int(u.number())}
			if !yield(s) {
				return
			}
		}
	}
}

// NewReplicas returns the brokers on which the event has put a replica into the state NewReplica, as far as it lists
// its transitions.
func (k *Kept) NewReplicas() (ids []kafka.BrokerID) {
	for _, s := range k.Transitions(Scope{}).Transitions {
		if s.To == statemachine.NewReplica.String() {
			ids = append(ids, s.Broker)
		}
	}
	return slicesx.SortedSet(ids)
}
