package zkstatemachine

import (
	"cmp"
	"iter"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Helpers for lists of replicas.

// Replicas returns the replicas of p on the given brokers.
func Replicas(p *statemachine.Partition, ids []kafka.BrokerID) []statemachine.Replica {
	return slicesx.Map(ids, func(id kafka.BrokerID) statemachine.Replica { return statemachine.Replica{Partition: p, Broker: id} })
}

// AbleTo returns the replicas that may move to a state. It is for steps that expect the others, such as a broker
// that leaves after it has deleted its replica; HandleStateChanges would report them as errors.
func AbleTo(rs []statemachine.Replica, to statemachine.ReplicaState) []statemachine.Replica {
	legal, _ := statemachine.LegalReplicas(rs, to)
	return legal
}

// CompareReplicas orders replicas by partition, and then by broker.
func CompareReplicas(a, b statemachine.Replica) int {
	if a.Partition == b.Partition {
		return cmp.Compare(a.Broker, b.Broker)
	}
	return a.Name().Compare(b.Name())
}

// SortedReplicas returns a sorted copy. Usually only the replicas of each partition are out of order.
func SortedReplicas(rs []statemachine.Replica) []statemachine.Replica {
	rs = slices.Clone(rs)
	for group := range byPartition(rs) {
		slices.SortFunc(group, CompareReplicas)
	}
	if !slices.IsSortedFunc(rs, CompareReplicas) {
		slices.SortFunc(rs, CompareReplicas)
	}
	return rs
}

// PartitionsOf returns the distinct partitions of sorted replicas.
func PartitionsOf(rs []statemachine.Replica) []*statemachine.Partition {
	return slices.Compact(slicesx.Map(rs, func(r statemachine.Replica) *statemachine.Partition { return r.Partition }))
}

// byPartition yields the runs of replicas that belong to one partition.
func byPartition(rs []statemachine.Replica) iter.Seq[[]statemachine.Replica] {
	return func(yield func([]statemachine.Replica) bool) {
		for i, j := 0, 0; i < len(rs); i = j {
			for j < len(rs) && rs[j].Partition == rs[i].Partition {
				j++
			}
			if !yield(rs[i:j]) {
				return
			}
		}
	}
}
