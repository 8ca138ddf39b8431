package statemachine

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Strategy says which rule elects a leader (spec/controller.md §4.7).
type Strategy uint8

const (
	// OfflineElection replaces a leader that is not online.
	OfflineElection Strategy = iota
	// OfflineUncleanElection is OfflineElection that may leave the ISR whatever the topic's configuration says.
	OfflineUncleanElection
	// ReassignElection takes the leadership of a moving partition to its target replicas.
	ReassignElection
	// PreferredElection moves the leadership to the first replica.
	PreferredElection
	// ControlledShutdownElection moves the leadership off a broker that is shutting down.
	ControlledShutdownElection
)

var strategyNames = [...]string{"offline", "offline-unclean", "reassign", "preferred", "controlled-shutdown"}

// String returns the word that logs and records use.
func (s Strategy) String() string { return strategyNames[s] }

// Election is a decided change of leadership, before it is written.
type Election struct {
	Leadership kafka.LeaderAndISR // leader epoch already raised
	Recipients []kafka.BrokerID   // of the LeaderAndIsr
	Unclean    bool               // the leader was not in the ISR
}

// Elect chooses a leader for p from its state znode, or returns false if no replica qualifies. The leader epoch
// rises even if the leader stays. uncleanAllowed matters only in offline elections with no ISR member online
// (spec/controller.md §4.7).
func (c *Context) Elect(p *Partition, zk kafka.Leadership, s Strategy, uncleanAllowed bool) (Election, bool) {
	online := func(id kafka.BrokerID) bool { return c.Online(p, id) }
	leader, fit := c.choose(p, zk, s, nil)
	var e Election
	next := zk.LeaderAndISR
	next.Leader = leader
	switch s {
	case OfflineElection, OfflineUncleanElection:
		e.Recipients = filter(p.Assignment.Replicas, online)
		next.ISR = filter(zk.ISR, online)
		if fit == liveOutOfSync && uncleanAllowed {
			next.ISR, e.Unclean = []kafka.BrokerID{leader}, true
		}
	case ReassignElection:
		e.Recipients = p.Assignment.Target()
	case PreferredElection:
		e.Recipients = p.Assignment.Replicas
	case ControlledShutdownElection:
		e.Recipients = filter(p.Assignment.Replicas, func(id kafka.BrokerID) bool { return c.OnlineOrShutting(p, id) })
		next.ISR = filter(zk.ISR, func(id kafka.BrokerID) bool { return !c.ShuttingDown(id) })
	}
	if fit != liveInSync && !e.Unclean {
		return e, false
	}
	next.LeaderEpoch++
	if e.Unclean && c.RecoveryState {
		next.Recovery = kafka.Recovering
	}
	e.Leadership = next
	return e, true
}

// NeedsUncleanConfig reports whether an election of p depends on whether its
// topic allows unclean elections: no member of the ISR is online.
func (c *Context) NeedsUncleanConfig(p *Partition, zk kafka.Leadership, s Strategy) bool {
	return s == OfflineElection && !slices.ContainsFunc(zk.ISR, func(id kafka.BrokerID) bool { return c.Online(p, id) })
}

func first(ids []kafka.BrokerID, ok func(kafka.BrokerID) bool) (kafka.BrokerID, bool) {
	if i := slices.IndexFunc(ids, ok); i >= 0 {
		return ids[i], true
	}
	return kafka.NoLeader, false
}

// filter keeps the members that satisfy ok; it returns ids itself when all do.
func filter(ids []kafka.BrokerID, ok func(kafka.BrokerID) bool) []kafka.BrokerID {
	for i, id := range ids {
		if !ok(id) {
			out := slices.Clone(ids[:i])
			for _, id := range ids[i+1:] {
				if ok(id) {
					out = append(out, id)
				}
			}
			return out
		}
	}
	return ids
}
