package rehearsal

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestThrottlesAreCheckedForEachBatch(t *testing.T) {
	const partitions = 2000
	b := treetest.Large(3, 0)
	b.Topic("wide", slices.Repeat([]treetest.IDs{{1, 2, 3}}, partitions)...)
	var moves []zkpaths.Reassignment
	for p := range int32(partitions) {
		moves = append(moves, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "wide", Partition: p}, Replicas: treetest.IDs{1, 3, 2}})
	}
	for size, refused := range map[int]bool{partitions: true, partitions / 2: false} {
		o := Options{Settings: DefaultSettings(), Throttle: 1000, Batches: slices.Collect(slices.Chunk(moves, size))}
		r, err := Run(t.Context(), b.Tree, Reassign{Moves: moves}, o)
		if err != nil {
			t.Fatal(err)
		}
		if r.Has(report.Error) != refused {
			t.Errorf("batches of %d: %v", size, r.Findings)
		}
	}
}
