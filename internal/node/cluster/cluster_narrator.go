package cluster

import (
	"context"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Narrator learns what happens in a Cluster that has an admin port. Its methods run on the loops of
// brokers and controllers, and must not block.
type Narrator interface {
	// FaultSet is called before the fault has any effect.
	FaultSet(brokers.FaultRequest)
	RequestFaultSet(requestfault.Request)
	RequestFaultHit(requestfault.Hit) // only the first of each fault
	TookOver(controller kafka.BrokerID)
	PartitionsCreated(topic string, count int)
	TopicDeleted(topic string)
	// LeadershipChanged reports the controller's changes, and ISRChanged those of leaders. For each
	// partition, they come in the order in which they were written.
	LeadershipChanged(LeadershipChange)
	ISRChanged(kafka.TopicPartition, brokers.ISRChange)
	ISRChangesAnnounced(leader kafka.BrokerID, changes int, by isrnotify.Rule)
	// ReassignmentStored also reports a cancellation, whose target is the original replicas.
	ReassignmentStored(tp kafka.TopicPartition, from, to []kafka.BrokerID, cause string)
	ReassignmentCompleted(tp kafka.TopicPartition, replicas []kafka.BrokerID)
}

// Narrate makes c report to n from now on. It is no option because ClusterOptions is public API.
func Narrate(c *Cluster, n Narrator) { c.narrator.Store(&n) }

// Narrator returns what was given to Narrate, or nil.
func (in Inside) Narrator() Narrator {
	if n := in.narrator.Load(); n != nil {
		return *n
	}
	return nil
}

// FlushNarration returns once the Narrator has learned of all that ZooKeeper shows, or ctx has ended.
func (in Inside) FlushNarration(ctx context.Context) {
	if order := in.handover.isrOrder; order != nil {
		for _, tp := range order.unconfirmed() {
			if l, ok := in.Leadership(tp); ok {
				order.saw(tp, l.LeaderAndISR)
			}
		}
	}
	if active := in.handover.inCharge(); active != nil {
		active.onLoop(ctx, func() {}) // it reports at the end of each event
	}
}

// narrate calls report if c has a Narrator.
func (c *Cluster) narrate(report func(Narrator)) {
	if n := c.narrator.Load(); n != nil {
		report(*n)
	}
}

// FaultSet is called by the broker's loop.
func (e *brokerNode) FaultSet(r brokers.FaultRequest) {
	if e.handover != nil {
		e.handover.narrate(func(n Narrator) { n.FaultSet(r) })
	}
}

// ISRChangesAnnounced is called by the broker's loop.
func (e *brokerNode) ISRChangesAnnounced(changes int, by isrnotify.Rule) {
	if e.handover != nil {
		e.handover.narrate(func(n Narrator) { n.ISRChangesAnnounced(e.node.ID(), changes, by) })
	}
}
