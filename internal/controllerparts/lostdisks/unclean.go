package lostdisks

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// If unclean elections are allowed, a controller gives a partition that the guard holds to its first live replica, which
// is often the empty one. The guard lets only a replica with records win. It does not forbid the election, because the
// partition would then wait for a broker to become the controller, and be erased by it.

// MayLead implements [statemachine.Records]. A replica that a reassignment is adding comes last: it has usually copied
// nothing, even where its broker cannot tell, as with a failed log directory or tiered storage.
func (q *Inquiry) MayLead(r statemachine.Replica) bool {
	if q.byHand(r.Broker) {
		return true // no answer will come
	}
	mayHave := func(id kafka.BrokerID) bool {
		return q.content[statemachine.Replica{Partition: r.Partition, Broker: id}] != noRecords
	}
	olderMayHave := slices.Contains(r.Assignment.Adding, r.Broker) && slices.ContainsFunc(r.Assignment.Original(), mayHave)
	return q.content[r] == mayHaveRecords && !olderMayHave
}

// Await implements [statemachine.Records]. The next Review asks the replicas.
func (q *Inquiry) Await(p *statemachine.Partition) { q.awaited[p] = true }

// Awaited reports whether an unclean election of p waits for answers about records.
func (q *Inquiry) Awaited(p *statemachine.Partition) bool { return q.awaited[p] }

// stillAwaited forgets the partitions that have got a leader or are gone, and returns the others, sorted.
func (q *Inquiry) stillAwaited() []*statemachine.Partition {
	if len(q.awaited) == 0 { // as after nearly every event
		return nil
	}
	maps.DeleteFunc(q.awaited, func(p *statemachine.Partition, _ bool) bool { return q.state.Online(p, p.Leader) || !p.Assigned })
	return slices.SortedFunc(maps.Keys(q.awaited), func(a, b *statemachine.Partition) int { return a.Compare(b.TopicPartition) })
}
