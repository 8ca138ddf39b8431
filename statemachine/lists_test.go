package statemachine_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// The replicas of a partition must be neighbors, since they share an entry of a LeaderAndIsr. As in Kafka, they leave
// the ISR in the order of their brokers, which decides the last member (spec/controller.md §5.4).
func TestSortedReplicas(t *testing.T) {
	a := &statemachine.Partition{TopicPartition: kafka.TopicPartition{Topic: "a"}}
	b := &statemachine.Partition{TopicPartition: kafka.TopicPartition{Topic: "b"}}
	a1 := statemachine.Replica{Partition: a, Broker: 1}
	a2 := statemachine.Replica{Partition: a, Broker: 2}
	b1 := statemachine.Replica{Partition: b, Broker: 1}
	got := statemachine.SortedReplicas([]statemachine.Replica{a2, b1, a1})
	if want := []statemachine.Replica{a1, a2, b1}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
