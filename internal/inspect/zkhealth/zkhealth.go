// Package zkhealth gives package health what the znodes say about a partition, and leaves unknown what they do not prove.
package zkhealth

import (
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Cluster is what all partitions of a cluster share.
type Cluster struct {
	KnowsBrokers bool                                      // a broker without a registration is down
	Requested    map[kafka.TopicPartition][]kafka.BrokerID // by /admin/reassign_partitions

	registered map[kafka.BrokerID]bool
	down       func(kafka.BrokerID) bool // Down, allocated once
}

// Of gathers it. An unreadable registration is still a registration.
func Of(c *zkmeta.Cluster) *Cluster {
	h := &Cluster{Requested: map[kafka.TopicPartition][]kafka.BrokerID{}, registered: map[kafka.BrokerID]bool{}}
	h.down = h.Down
	// A broker that has been restarted in KRaft mode runs without a registration.
	h.KnowsBrokers = c.Controller.Status != zkmeta.Unread && c.Problem(zkpaths.BrokerIDs) == nil && !MayBeKRaft(c)
	for _, b := range c.Brokers {
		h.registered[b.ID] = true
	}
	for _, m := range c.Reassignments.Payload {
		h.Requested[m.Partition] = m.Replicas
	}
	return h
}

// MayBeKRaft reports whether a KRaft controller holds /controller, or it is unknown during a migration who does.
func MayBeKRaft(c *zkmeta.Cluster) bool {
	return phase.Of(c).KRaft() || c.Controller.Status == zkmeta.Unusable && c.Migration.Status != zkmeta.Missing
}

// Down reports whether a broker is known not to be registered.
func (h *Cluster) Down(id kafka.BrokerID) bool { return h.KnowsBrokers && !h.registered[id] }

// Unmarked returns the requested replicas of a partition, if its topic's znode is too old to mark a reassignment.
func (h *Cluster) Unmarked(topic string, payload zkpaths.Topic, partition int32) []kafka.BrokerID {
	if payload.Version >= 2 {
		return nil
	}
	return h.Requested[kafka.TopicPartition{Topic: topic, Partition: partition}]
}

// Assignment returns a partition's replicas, also marked for a reassignment before Kafka 2.4.
func (h *Cluster) Assignment(t *zkmeta.Topic, p *zkmeta.Partition) kafka.ReplicaAssignment {
	return health.Of(health.Partition{Assignment: p.ReplicaAssignment, ISR: p.State.Payload.ISR, Requested: h.Unmarked(t.Name, t.Payload, p.Partition)}).Assignment
}

// Facts returns the condition of a partition. Settings are costly to look up, so Shortfall is only set if a replica is missing.
func (h *Cluster) Facts(s inforce.Settings, t *zkmeta.Topic, p *zkmeta.Partition) health.Facts {
	in := health.Partition{Assignment: p.ReplicaAssignment, Leader: p.Leader(), ISR: p.State.Payload.ISR,
		Unread: p.State.Status != zkmeta.Present && p.State.Status != zkmeta.Missing,
		Down:   h.down, Requested: h.Unmarked(t.Name, t.Payload, p.Partition)}
	if f := health.Of(in); len(f.Missing) == 0 {
		return f
	}
	in.MinISR, in.Observers = s.MinISR(t, in.Leader), t.HasObservers()
	return health.Of(in)
}
