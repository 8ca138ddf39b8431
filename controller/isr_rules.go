package controller

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// alterISR applies the table of spec/controller.md §7.12 to one row and returns the state to write. It returns nil
// if the row is refused or, with NoError, if the partition already has that state.
//
// Version 0 comes from Kafka 2.7 to 3.1, whose controller does not have row 8. After OPERATION_NOT_ATTEMPTED,
// a leader of 2.7 to 3.0 never changes that ISR again in its leader epoch. So a broker that is not live is left out
// instead, and the caller raises the leader epoch (see leavesOut). To admit it, as Kafka 2.8 does, would lose records if
// it came back with an empty disk and were elected.
func alterISR(c *statemachine.Context, p *statemachine.Partition, r events.AlterPartition,
	row events.AlterPartitionRow) (next *kafka.Leadership, code kafka.ErrorCode) {
	recovery := kafka.LeaderRecoveryState(row.Recovery)
	isIneligible := func(id kafka.BrokerID) bool {
		mayStay := r.Version == 0 && slices.Contains(p.ISR, id) // such as a leader in its controlled shutdown
		return !c.Live(id) && !mayStay
	}
	if r.Version == 0 {
		// The sender is never left out, since it would then lead from outside the ISR.
		row.ISR = leaveOut(row.ISR, p.ISR, func(id kafka.BrokerID) bool { return id != r.Broker && isIneligible(id) })
	}
	switch {
	case isAhead(row, p):
		// Kafka answers NOT_CONTROLLER. The leader then repeats its whole request forever, and all its other ISR changes
		// wait. catchUpOnStates has ruled out that we were replaced.
		return nil, kafka.InvalidUpdateVersion
	case row.LeaderEpoch < p.LeaderEpoch:
		return nil, kafka.FencedLeaderEpoch
	case p.Leader == r.Broker && slices.Equal(p.ISR, row.ISR) && p.Recovery == recovery:
		return nil, kafka.NoError
	case row.ZKVersion < p.ZKVersion:
		return nil, kafka.InvalidUpdateVersion
	case recovery == kafka.Recovering && len(row.ISR) > 1,
		recovery == kafka.Recovering && p.Recovery == kafka.Recovered:
		return nil, kafka.InvalidRequest
	case slices.ContainsFunc(row.ISR, isIneligible):
		if r.Version > 1 {
			return nil, kafka.IneligibleReplica
		}
		return nil, kafka.OperationNotAttempted
	}
	return &kafka.Leadership{ControllerEpoch: c.Epoch, LeaderAndISR: kafka.LeaderAndISR{Leader: r.Broker,
		LeaderEpoch: row.LeaderEpoch, ISR: row.ISR, Recovery: recovery, ZKVersion: row.ZKVersion}}, kafka.NoError
}

// isAhead reports whether a row has a later leader epoch or partition epoch than memory.
func isAhead(row events.AlterPartitionRow, p *statemachine.Partition) bool {
	return row.ZKVersion > p.ZKVersion || row.LeaderEpoch > p.LeaderEpoch
}

// leavesOut reports whether a row that alterISR has accepted names a follower that does not join.
func leavesOut(c *statemachine.Context, p *statemachine.Partition, row events.AlterPartitionRow) bool {
	return slices.ContainsFunc(row.ISR, func(id kafka.BrokerID) bool { return !c.Live(id) && !slices.Contains(p.ISR, id) })
}

// leaveOut removes brokers from a proposed ISR. If that leaves the members of the stored ISR, it returns them in the
// stored order. Kafka's leaders keep no order, and another one would be written as a change.
func leaveOut(proposed, stored []kafka.BrokerID, isLeftOut func(kafka.BrokerID) bool) []kafka.BrokerID {
	if !slices.ContainsFunc(proposed, isLeftOut) {
		return proposed
	}
	kept := slices.DeleteFunc(slices.Clone(proposed), isLeftOut)
	if len(kafka.Without(kept, stored)) == 0 && len(kafka.Without(stored, kept)) == 0 {
		return stored
	}
	return kept
}

// disjointPrefix returns the length of the longest prefix of reqs in which no two name the same partition.
func disjointPrefix(reqs []events.AlterPartition) int {
	if len(reqs) == 1 {
		return 1
	}
	type key struct {
		topic     string
		id        kafka.TopicID
		partition int32
	}
	seen := map[key]int{}
	for i, r := range reqs {
		for _, row := range r.Partitions {
			k := key{row.Topic, row.ID, row.Partition}
			if at, ok := seen[k]; ok && at != i {
				return i
			}
			seen[k] = i
		}
	}
	return len(reqs)
}
