// Package health says whether a partition has a leader, and which of its replicas are in sync. All tools ask it, so
// that they agree on the facts. What follows from them, such as an exit code, is up to each tool.
package health

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Partition is what a tool knows about a partition.
type Partition struct {
	Assignment kafka.ReplicaAssignment
	Leader     kafka.BrokerID // kafka.NoLeader if there has never been one
	ISR        []kafka.BrokerID
	Unread     bool // Leader and ISR are unknown

	// Down reports whether a broker is known not to be registered. It is nil if that is not known of any.
	Down func(kafka.BrokerID) bool
	// Requested is the target in /admin/reassign_partitions, for a topic whose znode cannot mark a
	// reassignment. A controller before Kafka 2.4 only extends the list of replicas.
	Requested []kafka.BrokerID
	MinISR    int  // the leader's min.insync.replicas, or 0 if it is unknown
	Observers bool // some replicas stay outside the ISR by design, and it is unknown which
}

// Facts is the condition of a partition. If its state is unread, only Assignment is set.
type Facts struct {
	// Assignment also marks the replicas that a reassignment before Kafka 2.4 adds and removes.
	Assignment kafka.ReplicaAssignment
	// Leaderless includes a leader that is down, since the controller may not have reacted.
	Leaderless bool
	// InSync counts the members of the ISR that are not down.
	InSync int
	// OutOfSync has all replicas that are down or outside the ISR, for whatever reason.
	OutOfSync []kafka.BrokerID
	// Missing has those of OutOfSync that neither a reassignment nor observers explain.
	Missing []kafka.BrokerID
	// Lagging has those of Missing that are outside the ISR. The others are down and have not been removed yet.
	Lagging []kafka.BrokerID
	// Shortfall is the number of replicas that InSync is below the minimum ISR.
	Shortfall int
}

// Of returns the facts. It allocates nothing for a healthy partition.
func Of(p Partition) Facts {
	f := Facts{Assignment: p.marked()}
	if p.Unread {
		return f
	}
	f.Leaderless = p.Leader < 0 || p.down(p.Leader)
	for _, id := range slicesx.Distinct(p.ISR) {
		if !p.down(id) {
			f.InSync++
		}
	}
	f.Shortfall = max(0, p.MinISR-f.InSync)

	// Once the target is in sync, the controller takes the old replicas out of the ISR, and only then out of the
	// assignment.
	excused := f.Assignment.Adding
	if reassignment.Complete(f.Assignment, p.ISR) {
		excused = f.Assignment.Removing
	}
	for _, id := range p.Assignment.Replicas {
		inISR, down := slices.Contains(p.ISR, id), p.down(id)
		if inISR && !down {
			continue
		}
		f.OutOfSync = append(f.OutOfSync, id)
		if slices.Contains(excused, id) || p.Observers && f.Shortfall == 0 && !down {
			continue
		}
		f.Missing = append(f.Missing, id)
		if !inISR {
			f.Lagging = append(f.Lagging, id)
		}
	}
	return f
}

func (p Partition) down(id kafka.BrokerID) bool { return p.Down != nil && p.Down(id) }

// marked deduces a reassignment that has begun from the request. The original replicas are not stored anywhere, so
// each replica of the target that is outside the ISR counts as new.
func (p Partition) marked() kafka.ReplicaAssignment {
	a := p.Assignment
	if len(p.Requested) > 0 && !a.Reassigning() && len(kafka.Without(p.Requested, a.Replicas)) == 0 {
		a.Adding, a.Removing = kafka.Without(p.Requested, p.ISR), kafka.Without(a.Replicas, p.Requested)
	}
	return a
}

// UnderReplicated reports whether the partition has a leader and misses a replica.
func (f Facts) UnderReplicated() bool { return !f.Leaderless && len(f.Missing) > 0 }

// UnderMinISR reports whether missing replicas keep the leader from accepting writes with acks=all. A minimum above
// the number of replicas is a different fault, which only Shortfall shows.
func (f Facts) UnderMinISR() bool { return f.UnderReplicated() && f.Shortfall > 0 }

// Complete reports whether the partition is known to have a leader and every replica in sync, also those that are
// being added.
func (f Facts) Complete() bool { return !f.Leaderless && f.InSync > 0 && len(f.OutOfSync) == 0 }

// AllBut returns a Partition.Down for which all brokers are down but the live ones.
func AllBut(live []kafka.BrokerID) func(kafka.BrokerID) bool {
	return func(id kafka.BrokerID) bool { return !slices.Contains(live, id) }
}
