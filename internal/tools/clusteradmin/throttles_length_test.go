package clusteradmin

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestEachBatchOfAWideTopicIsCheckedAtTheStart(t *testing.T) {
	wide := Topic{Name: "wide"}
	var moves []zkpaths.Reassignment
	for p := range int32(2000) {
		wide.Partitions = append(wide.Partitions, Partition{Partition: p, Replicas: []kafka.BrokerID{1, 2, 3}})
		moves = append(moves, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "wide", Partition: p}, Replicas: []kafka.BrokerID{1, 2, 4}})
	}
	lopsided := [][]zkpaths.Reassignment{moves[:10], moves[10:]}
	for name, c := range map[string]struct {
		batches [][]zkpaths.Reassignment
		pending []zkpaths.Reassignment
		refused bool
	}{
		"the last batch is too large": {lopsided, moves, true},
		"half of it is done":          {lopsided, moves[1000:], false},
		"even batches":                {slices.Collect(slices.Chunk(moves, 1000)), moves, false},
	} {
		lease := throttleLease{rate: 1000}
		err := lease.checkBatches(c.batches, moveState{pending: c.pending, topics: IndexTopics([]Topic{wide})})
		if refused := errkind.Of(err) == errkind.Refused; refused != c.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
