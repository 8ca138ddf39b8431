package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// withSpareBroker runs a test on each release, in a fixture whose broker 4 is paused and has no replicas.
func withSpareBroker(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster), options ...zktest.Option) {
	onEachRelease(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		id, err := c.AddBroker(ctx, "")
		check(t, err)
		check(t, c.Pause(ctx, id))
		test(ctx, t, c)
	}, append(options, zktest.Fixture())...)
}

func wantReplicas(t *testing.T, c *zktest.Cluster, topic string, partition int32, want ...kafka.BrokerID) {
	t.Helper()
	if got, err := c.Replicas(topic, partition); err != nil || !slices.Equal(got, want) {
		t.Errorf("%s-%d has the replicas %v and the error %v, want %v", topic, partition, got, err, want)
	}
}

func awaitReassignmentBriefly(ctx context.Context, c *zktest.Cluster, topic string, partition int32) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	return c.AwaitReassignment(ctx, topic, partition)
}

func TestLeaderDiesDuringReassignment(t *testing.T) {
	t.Parallel()
	withSpareBroker(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := admin(t, c)
		var written, read []string
		write := func() {
			for range 10 {
				value := fmt.Sprint(len(written))
				check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "one", Value: []byte(value)}).FirstErr())
				written = append(written, value)
			}
		}
		old := c.Leader("one", 0)
		target := kafka.Without([]kafka.BrokerID{4, 1, 2, 3}, []kafka.BrokerID{old})
		write()
		check(t, c.Reassign(ctx, "one", 0, target...))
		write()
		check(t, c.Kill(ctx, old))
		write()
		wantError(t, awaitReassignmentBriefly(ctx, c, "one", 0), "lacks broker 4; broker 4 has the fault pause")

		check(t, c.Resume(ctx, 4))
		check(t, c.AwaitReassignment(ctx, "one", 0))
		wantReplicas(t, c, "one", 0, target...)
		check(t, c.MoveLeader(ctx, "one", 0, 4)) // so that the new replica is read
		consumer := admin(t, c, kgo.ConsumeTopics("one"))
		for len(read) < len(written) {
			fetches := consumer.PollFetches(ctx)
			check(t, fetches.Err())
			fetches.EachRecord(func(r *kgo.Record) { read = append(read, string(r.Value)) })
		}
		if !slices.Equal(read, written) {
			t.Errorf("read %v, want %v", read, written)
		}
	})
}

// Some reassignments are held, and the others end while further ones are requested.
func TestReassignmentsAtOnce(t *testing.T) {
	t.Parallel()
	const partitions = 8
	withSpareBroker(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		targets := [][]kafka.BrokerID{{4, 1}, {3, 2}}
		var calls errgroup.Group
		for p := range int32(partitions) {
			calls.Go(func() error { return c.Reassign(ctx, "many", p, targets[p%2]...) })
		}
		check(t, calls.Wait())
		for p := int32(0); p < partitions; p += 2 {
			check(t, c.AwaitReassignment(ctx, "many", p+1))
			wantError(t, awaitReassignmentBriefly(ctx, c, "many", p), "to [4,1] to end")
		}
		check(t, c.MoveLeader(ctx, "one", 0, 3))
		check(t, c.Resume(ctx, 4))
		for p := range int32(partitions) {
			check(t, c.AwaitReassignment(ctx, "many", p))
			wantReplicas(t, c, "many", p, targets[p%2]...)
		}
		if c.ZooKeeper.Exists(zkpaths.ReassignPartitions) {
			t.Error("the request is still there")
		}
	}, zktest.Topic("many", partitions, 1))
}

func TestReassignOnOldReleases(t *testing.T) {
	t.Parallel()
	for _, release := range []string{"0.10", "1.1", "2.3"} {
		t.Run(release, func(t *testing.T) {
			inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				wantError(t, c.Reassign(ctx, "one", 0, 2), "reassignment of one-0 refused: the partition has exactly these replicas already")
				check(t, c.Pause(ctx, 3))
				check(t, errors.Join(c.Reassign(ctx, "one", 0, 3), c.Reassign(ctx, "one", 0, 3), c.Reassign(ctx, "two", 0, 3, 1)))
				wantError(t, c.Reassign(ctx, "one", 0, 1), "one-0 is already being reassigned to [3]")
				wantError(t, awaitReassignmentBriefly(ctx, c, "one", 0), "its ISR [2] lacks broker 3")
				check(t, c.Resume(ctx, 3))
				check(t, errors.Join(c.AwaitReassignment(ctx, "one", 0), c.AwaitReassignment(ctx, "two", 0)))
				wantReplicas(t, c, "one", 0, 3)
				wantReplicas(t, c, "two", 0, 3, 1)
			}, zktest.Fixture(), zktest.Release(release), zktest.Topic("one", 1, 1), zktest.Topic("two", 1, 1))
		})
	}
}
