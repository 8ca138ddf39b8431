package brokers

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// HoldReplicas names the replicas of a partition that are to fetch nothing, so that a reassignment to them cannot end.
// It replaces the last call for that partition, and takes effect before any later event. Call it on every broker:
// a leader's [Node.Service] does not wait for held followers.
//
// Unlike the fault pause, a hold outlasts a restart, and no fault ends it.
func (n *Node) HoldReplicas(tp kafka.TopicPartition, ids []kafka.BrokerID) {
	n.Post(holdReplicas{tp, slices.Clone(ids)})
}

type holdReplicas struct {
	tp  kafka.TopicPartition
	ids []kafka.BrokerID
}

func (e holdReplicas) apply(b *Broker) {
	wasHeld := b.isHeld(e.tp, b.opts.ID)
	if len(e.ids) == 0 {
		delete(b.heldReplicas, e.tp)
	} else {
		b.heldReplicas[e.tp] = e.ids
	}
	if b.isHeld(e.tp, b.opts.ID) != wasHeld {
		b.rescheduleFetchers()
	}
}

func (e *env) isHeld(tp kafka.TopicPartition, id kafka.BrokerID) bool {
	return slices.Contains(e.heldReplicas[tp], id)
}
