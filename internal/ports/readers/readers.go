// Package readers knows which partitions each open connection of a consumer has fetched since a group's
// last rebalance. A consumer fetches a partition only once it knows where to start, so from then on it
// misses no record. The fixture's wait for a reading group rests on that. The wait for its commits asks who gets
// aborted records.
//
// The order of fetches and rebalances comes from a counter, because in virtual time both have the same instant.
package readers

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Set is shared by the brokers of a cluster. The zero value is empty, and it is safe for concurrent use.
type Set struct {
	clock atomic.Uint64 // counts the steps of all groups' rebalances

	mu          sync.Mutex // no Fetch takes it, except a connection's first
	connections map[*Connection]struct{}
	rebalances  map[string]rebalance // the last one of each group with members
	misses      []Miss               // oldest first
}

type rebalance struct {
	at    uint64 // the clock at its latest step
	epoch int32  // the group's epoch or generation
	ended bool
}

// Connection is a consumer's connection to one broker.
type Connection struct {
	set           *Set
	broker        kafka.BrokerID
	clientID      string
	readCommitted bool // its isolation level

	mu      sync.Mutex
	fetched map[kafka.TopicPartition]uint64 // the clock at each partition's latest Fetch
}

// Open adds a connection, which counts until ctx ends.
func (s *Set) Open(ctx context.Context, broker kafka.BrokerID, clientID string, readCommitted bool) *Connection {
	c := &Connection{set: s, broker: broker, clientID: clientID, readCommitted: readCommitted, fetched: map[kafka.TopicPartition]uint64{}}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.connections == nil {
		s.connections = map[*Connection]struct{}{}
	}
	s.connections[c] = struct{}{}
	context.AfterFunc(ctx, func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.connections, c)
	})
	return c
}

// Fetched notes that the consumer has asked for a partition. Later requests need not repeat it: a consumer leaves
// out the partitions of which it has enough records. c may be nil.
func (c *Connection) Fetched(tp kafka.TopicPartition) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.fetched[tp] = c.set.clock.Load()
}

// Rebalancing notes a step of a group's rebalance, which may be its end.
func (s *Set) Rebalancing(group string, epoch int32, ended bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.noteStep(group, epoch, ended)
}

func (s *Set) noteStep(group string, epoch int32, ended bool) {
	if s.rebalances == nil {
		s.rebalances = map[string]rebalance{}
	}
	s.rebalances[group] = rebalance{s.clock.Add(1), epoch, ended}
}

// Forget is called for a group that has no members left.
func (s *Set) Forget(group string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.rebalances, group)
}

// Reset forgets all groups and misses.
func (s *Set) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rebalances, s.misses = nil, nil
}

// ReadCommitted returns the client ids whose open connections have fetched a partition, and for each whether all of
// those have the isolation level read_committed.
func (s *Set) ReadCommitted(tp kafka.TopicPartition) map[string]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	clients := map[string]bool{}
	for c := range s.connections {
		if !c.hasFetched(tp) {
			continue
		}
		if all, seen := clients[c.clientID]; all || !seen {
			clients[c.clientID] = c.readCommitted
		}
	}
	return clients
}

func (c *Connection) hasFetched(tp kafka.TopicPartition) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, fetched := c.fetched[tp]
	return fetched
}

// Read is a partition, such as orders-0, with the client id of its reader.
type Read struct{ ClientID, Partition string }

// SinceRebalance counts the consumers that have fetched each partition since a group's last rebalance. The caller
// must have found the group stable. epoch is the one that it found, or 0 for a classic group.
//
// One consumer fetches a partition from two brokers if its leader moves, or sends it to a follower. So only
// connections to the same broker are sure to be different consumers, and the broker with the most of them counts.
func (s *Set) SinceRebalance(group string, epoch int32) map[Read]int {
	s.mu.Lock()
	defer s.mu.Unlock()
	last, known := s.rebalances[group]
	// A coordinator reports the end only once it is replicated, and so never if it dies first. In the consumer
	// protocol, that holds for the beginning too.
	endUnreported, allUnreported := known && !last.ended, last.epoch < epoch
	if endUnreported || allUnreported {
		s.noteStep(group, epoch, true)
	}
	connections := map[readAt]int{}
	for c := range s.connections {
		c.countSince(s.rebalances[group].at, connections)
	}
	consumers := map[Read]int{}
	for r, n := range connections {
		consumers[r.Read] = max(consumers[r.Read], n)
	}
	return consumers
}

type readAt struct {
	Read
	broker kafka.BrokerID
}

func (c *Connection) countSince(since uint64, count map[readAt]int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for tp, at := range c.fetched {
		if at >= since {
			count[readAt{Read{c.clientID, tp.String()}, c.broker}]++
		}
	}
}
