package statemachine

import (
	"cmp"
	"iter"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Helpers for lists of replicas.

// Replicas returns the replicas of p on the given brokers.
func Replicas(p *Partition, ids []kafka.BrokerID) []Replica {
	return slicesx.Map(ids, func(id kafka.BrokerID) Replica { return Replica{Partition: p, Broker: id} })
}

// AbleTo returns the replicas that may move to a state. It is for steps that expect the others, such as a broker
// that leaves after it has deleted its replica; HandleStateChanges would report them as errors.
func AbleTo(rs []Replica, to ReplicaState) []Replica {
	legal, _ := legalReplicas(rs, to)
	return legal
}

// CompareReplicas orders replicas by partition, and then by broker.
func CompareReplicas(a, b Replica) int {
	if a.Partition == b.Partition {
		return cmp.Compare(a.Broker, b.Broker)
	}
	return a.Name().Compare(b.Name())
}

// SortedReplicas returns a sorted copy. Usually only the replicas of each partition are out of order.
func SortedReplicas(rs []Replica) []Replica {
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
func PartitionsOf(rs []Replica) []*Partition {
	return slices.Compact(slicesx.Map(rs, func(r Replica) *Partition { return r.Partition }))
}

// byPartition yields the runs of replicas that belong to one partition.
func byPartition(rs []Replica) iter.Seq[[]Replica] {
	return func(yield func([]Replica) bool) {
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
