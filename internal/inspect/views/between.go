package views

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Leaders is the leader of each partition in one broker's metadata.
type Leaders map[kafka.TopicPartition]kafka.BrokerID

// Between compares two brokers, for a command that cannot read ZooKeeper. Their order does not matter.
func Between(a, b Leaders) (all []Difference) {
	add := func(tp kafka.TopicPartition, says string) {
		all = append(all, Difference{Kind: Metadata, About: tp.String(), Partition: tp, Topic: tp.Topic, Says: says})
	}
	const unknown = "only some brokers know the partition"
	for tp, one := range a {
		if other, ok := b[tp]; !ok {
			add(tp, unknown)
		} else if one != other {
			add(tp, fmt.Sprintf("some brokers name the leader %d, and others %d", min(one, other), max(one, other)))
		}
	}
	for tp := range b {
		if _, ok := a[tp]; !ok {
			add(tp, unknown)
		}
	}
	slices.SortFunc(all, func(x, y Difference) int { return x.Partition.Compare(y.Partition) })
	return all
}
