package lossless

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// Reassign reassigns a partition to one target after the other, without waiting for the moves to
// end. A nil target cancels the move if it still runs.
func (s Scene) Reassign(ctx context.Context, partition int32, targets ...[]int32) error {
	for _, target := range targets {
		var want kadm.AlterPartitionAssignmentsReq
		want.Assign(s.Topic, partition, target)
		got, err := s.Admin.AlterPartitionAssignments(ctx, want)
		if err == nil {
			err = got.Error()
		}
		if err != nil && !errors.Is(err, kerr.NoReassignmentInProgress) {
			return fmt.Errorf("move partition %d to %v: %w", partition, target, err)
		}
	}
	return nil
}

// move reassigns a random partition. Two of three reassignments are immediately replaced, or
// canceled and resubmitted.
func (r *round) move(ctx context.Context, rng *rand.Rand) error {
	draw := func() []int32 {
		ids := slices.Sorted(slices.Values(r.cluster.Brokers()))
		rng.Shuffle(len(ids), func(i, j int) { ids[i], ids[j] = ids[j], ids[i] })
		return ids[:r.o.Replicas]
	}
	first := draw()
	series := [][][]int32{{first}, {first, draw()}, {first, nil, first}}
	return Scene{Topic: r.o.Topic, Admin: r.admin}.Reassign(ctx, rng.Int32N(r.o.Partitions), series[rng.IntN(len(series))]...)
}
