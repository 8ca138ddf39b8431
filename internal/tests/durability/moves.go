package durability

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

// relocate asks a broker to move a random replica of the topic to another of its log directories.
func (r *round) relocate(ctx context.Context, broker int32, rng *rand.Rand) error {
	dirs, err := r.admin.DescribeBrokerLogDirs(ctx, broker, nil)
	if err != nil {
		return err
	}
	replicas := slices.DeleteFunc(dirs.SortedPartitions(), func(p kadm.DescribedLogDirPartition) bool { return p.Topic != r.o.Topic || p.IsFuture })
	if len(replicas) == 0 {
		return fmt.Errorf("it has no replica of %s", r.o.Topic)
	}
	p := replicas[rng.IntN(len(replicas))]
	for _, dir := range dirs.Sorted() {
		if dir.Dir != p.Dir {
			got, err := r.admin.AlterBrokerReplicaLogDirs(ctx, broker, kadm.AlterReplicaLogDirsReq{dir.Dir: {p.Topic: {p.Partition: {}}}})
			return errors.Join(err, got[p.Topic][p.Partition].Err)
		}
	}
	return errors.New("it has no other log directory")
}
