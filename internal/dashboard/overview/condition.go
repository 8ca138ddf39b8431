package overview

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Condition says how a partition is doing. A higher one is worse.
type Condition uint8

// The conditions.
const (
	Well Condition = iota
	Deleting
	Moving
	UnderReplicated
	UnderMinISR
	Unreadable
	Leaderless
	conditions
)

var conditionNames = [conditions]struct{ key, words string }{
	{"well", "in sync"}, {"deleting", "being deleted"}, {"moving", "being reassigned"}, {"under-replicated", "under-replicated"},
	{"under-min-isr", "below min ISR"}, {"unreadable", "unreadable state"}, {"leaderless", "no leader"},
}

// Conditions returns all conditions, the worst last.
func Conditions() (all []Condition) {
	for c := range conditions {
		all = append(all, c)
	}
	return all
}

// ParseCondition is the inverse of String.
func ParseCondition(name string) (Condition, bool) {
	i := slices.IndexFunc(Conditions(), func(c Condition) bool { return c.String() == name })
	return Condition(max(i, 0)), i >= 0
}

// String returns the name that the JSON interface and the style sheet use.
func (c Condition) String() string { return conditionNames[c].key }

// MarshalText implements encoding.TextMarshaler.
func (c Condition) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// Words returns the condition for people.
func (c Condition) Words() string { return conditionNames[c].words }

// Level returns well, warning or error, as in Health.
func (c Condition) Level() string {
	switch {
	case c > UnderReplicated:
		return "error"
	case c == UnderReplicated:
		return "warning"
	}
	return "well"
}

// Tone returns bad, warn, info or good, for the style sheet.
func (c Condition) Tone() string {
	if c == Moving || c == Deleting {
		return "info"
	}
	return map[string]string{"error": "bad", "warning": "warn", "well": "good"}[c.Level()]
}

// lastInSync reports whether a partition without a leader waits for a broker: it is in the ISR, all of which is down.
func (s *Summary) lastInSync(id kafka.BrokerID, condition Condition, isr []kafka.BrokerID) bool {
	return condition == Leaderless && slices.Contains(isr, id) && !slices.ContainsFunc(isr, func(id kafka.BrokerID) bool { return !s.down(id) })
}

// conditionSet has a bit for each condition.
type conditionSet uint8

func (set conditionSet) has(c Condition) bool { return set&(1<<c) != 0 }

func (set *conditionSet) addIf(c Condition, applies bool) {
	if applies {
		*set |= 1 << c
	}
}

// judge returns the condition under which a partition is shown and counted, and all those by which a filter finds it.
// The filters select what those of "topics describe" and "reassign list" do. So a partition without a leader is also
// below its minimum ISR, and a reassignment counts from its request on.
func (s *Summary) judge(c *zkmeta.Cluster, t *zkmeta.Topic, p *zkmeta.Partition) (shown Condition, all conditionSet) {
	facts := s.znodes.Facts(s.settings(c, p.Leader()), t, p)
	shown = s.conditionOf(c, t, p, facts)
	_, requested := s.znodes.Requested[kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}]
	all.addIf(shown, true)
	all.addIf(Deleting, t.Deleting)
	all.addIf(Moving, facts.Assignment.Reassigning() || requested)
	all.addIf(UnderReplicated, len(facts.Missing) > 0)
	all.addIf(UnderMinISR, facts.Leaderless || facts.Shortfall > 0)
	all.addIf(Leaderless, facts.Leaderless)
	return shown, all
}

// conditionOf returns the worst condition of a partition, unless its deletion explains that.
func (s *Summary) conditionOf(c *zkmeta.Cluster, t *zkmeta.Topic, p *zkmeta.Partition, facts health.Facts) Condition {
	switch {
	case p.State.Status == zkmeta.Unusable, p.State.Status == zkmeta.Unread:
		return Unreadable
	case t.Deleting && !facts.Assignment.Reassigning(): // a deletion waits for the move
		return Deleting
	case facts.Leaderless:
		return Leaderless
	case s.refusesWrites(c, t, p, facts):
		return UnderMinISR
	case facts.UnderReplicated():
		return UnderReplicated
	case facts.Assignment.Reassigning():
		return Moving
	}
	return Well
}

func (s *Summary) down(id kafka.BrokerID) bool { return s.znodes.Down(id) }
