package overview

import (
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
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

// conditionOf judges one partition.
func (s *Summary) conditionOf(c *zkmeta.Cluster, t *zkmeta.Topic, p *zkmeta.Partition) Condition {
	a := s.assignment(t, p)
	switch {
	case p.State.Status == zkmeta.Unusable, p.State.Status == zkmeta.Unread:
		return Unreadable
	case t.Deleting && !a.Reassigning(): // a deletion waits for the move
		return Deleting
	case p.Leader() < 0 || s.down(p.Leader()):
		return Leaderless
	}
	inSync, lagging := 0, false
	for _, id := range p.Replicas {
		if slices.Contains(p.State.Payload.ISR, id) && !s.down(id) {
			inSync++
		} else if !slices.Contains(a.Adding, id) {
			lagging = true
		}
	}
	switch {
	case lagging && inSync < minISR(c, t, p):
		return UnderMinISR
	case lagging:
		return UnderReplicated
	case a.Reassigning():
		return Moving
	}
	return Well
}

// assignment returns a partition's replicas. Before Kafka 2.4 a topic's znode does not mark those that are being
// added or removed, so they are deduced from the request that the controller works on.
func (s *Summary) assignment(t *zkmeta.Topic, p *zkmeta.Partition) kafka.ReplicaAssignment {
	a := p.ReplicaAssignment
	if t.Payload.Version != 1 || len(s.targets) == 0 {
		return a
	}
	if target := s.targets[kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}]; target != nil && len(kafka.Without(target, a.Replicas)) == 0 {
		a.Adding, a.Removing = kafka.Without(target, p.State.Payload.ISR), kafka.Without(a.Replicas, target)
	}
	return a
}

// minISR returns the leader's min.insync.replicas as far as ZooKeeper knows it; the brokers' own files may say more.
func minISR(c *zkmeta.Cluster, t *zkmeta.Topic, p *zkmeta.Partition) int {
	n, _ := strconv.Atoi(inforce.Settings{Cluster: c}.OfTopic(t, p.Leader(), "min.insync.replicas").Text)
	return n
}

func (s *Summary) down(id kafka.BrokerID) bool {
	b := s.broker(id)
	return s.knowsBrokers && (b == nil || !b.Registered)
}
