package witness

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// questionTopics is how many topics a question names. A broker fails to describe one whose settings it cannot parse.
const questionTopics = 3

// oldestLedPartitions returns a partition of each of the topics that brokers are most likely to know, the oldest first.
// It returns none if there are no records to lose.
func oldestLedPartitions(state *statemachine.Context) []kafka.TopicPartition {
	age := func(t *statemachine.Topic) uint64 { return uint64(t.Czxid - 1) } // 0, for a topic not read yet, comes last
	var oldest []*statemachine.Partition
	for _, t := range state.Topics() {
		rank := len(oldest)
		for rank > 0 && age(t) < age(oldest[rank-1].Topic) {
			rank--
		}
		if rank == questionTopics || state.Queued(t.Name) || kafka.ValidTopicName(t.Name) != "" {
			continue
		}
		if i := slices.IndexFunc(t.Partitions(), func(p *statemachine.Partition) bool { return p.HasLeadership }); i >= 0 {
			oldest = slices.Insert(oldest, rank, t.Partitions()[i])
			oldest = oldest[:min(len(oldest), questionTopics)]
		}
	}
	return slicesx.Map(oldest, func(p *statemachine.Partition) kafka.TopicPartition { return p.TopicPartition })
}

// NeededFor reports whether a leader's new ISR shrinks the old one or would end a reassignment. A leader that has lost
// ZooKeeper can still ask for it, and would then acknowledge records that the removed replicas lack.
func NeededFor(p *statemachine.Partition, isr []kafka.BrokerID) bool {
	shrinks := slices.ContainsFunc(p.ISR, func(id kafka.BrokerID) bool { return !slices.Contains(isr, id) })
	endsMove := len(p.Assignment.Removing) > 0 && reassignment.Complete(p.Assignment, isr)
	return shrinks || endsMove
}
