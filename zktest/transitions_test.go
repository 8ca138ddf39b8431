package zktest_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func wantStates(t *testing.T, got zktest.Transitions, want ...zktest.State) {
	t.Helper()
	if !slices.Equal(got.States(), want) {
		t.Errorf("got %+v, want the states %v", got, want)
	}
}

func wantWatch(t *testing.T, got zktest.Transitions, to zktest.State, watch string) {
	t.Helper()
	if i := slices.IndexFunc(got, func(s zktest.Transition) bool { return s.To == to }); i < 0 || got[i].Watch != watch {
		t.Errorf("got %+v, want a step to %s by the watch on %s", got, to, watch)
	}
}

// The record of an event lists only its first 1,000 transitions.
func TestTransitionsOfLargeEvent(t *testing.T) {
	inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.CreateTopic(ctx, "large", 600, 3))
		for _, id := range []kafka.BrokerID{1, 2, 3} {
			wantStates(t, c.ReplicaTransitions("large", 599, id), zktest.NewReplica, zktest.OnlineReplica)
		}
		check(t, c.Reset(ctx))
		wantStates(t, c.PartitionTransitions("large", 599))
	}, zktest.Fixture())
}

// Just after it has created a topic, the controller postpones its listing of /brokers/topics and its watch on that
// topic. Either a timer or the next request catches up.
func TestTransitionsNameThePostponedWatch(t *testing.T) {
	for name, next := range map[string][]zkpaths.Write{
		"timer": nil,
		"plan": {{Op: zkpaths.Create, Path: zkpaths.ReassignPartitions,
			Data: []byte(`{"version":1,"partitions":[{"topic":"byhand","partition":0,"replicas":[2]}]}`)}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				s, err := zkstore.Dial(ctx, zkstore.Options{Servers: c.ZooKeeper.Servers(), Dialer: c.ZooKeeper.Dial}, nil)
				check(t, err)
				defer s.Close(ctx)
				check(t, c.CreateTopic(ctx, "grown", 1, 1))
				grown, err := zkpaths.DecodeTopic("grown", []byte(c.ZooKeeper.Data(zkpaths.TopicPath("grown"))))
				check(t, err)
				grown.Partitions = append(grown.Partitions, zkpaths.PartitionAssignment{Partition: 1, ReplicaAssignment: grown.Partitions[0].ReplicaAssignment})
				_, err = s.Transact(ctx, append([]zkpaths.Write{
					{Op: zkpaths.Create, Path: zkpaths.TopicPath("byhand"), Data: []byte(`{"version":1,"partitions":{"0":[1]}}`)},
					{Op: zkpaths.Set, Path: zkpaths.TopicPath("grown"), Data: zkpaths.EncodeTopic(grown), Version: zkpaths.AnyVersion},
				}, next...))
				check(t, err)
				time.Sleep(time.Second)

				want := zktest.Transition{From: zktest.NonExistentPartition, To: zktest.NewPartition, Event: "TopicChange", Watch: zkpaths.BrokerTopics}
				if got := c.PartitionTransitions("byhand", 0); len(got) == 0 || got[0] != want {
					t.Errorf("got %+v, want first %+v", got, want)
				}
				want.Event, want.Watch = "PartitionModifications", zkpaths.TopicPath("grown")
				if got := c.PartitionTransitions("grown", 1); len(got) == 0 || got[0] != want {
					t.Errorf("got %+v, want first %+v", got, want)
				}
				if next != nil {
					wantWatch(t, c.ReplicaTransitions("byhand", 0, 2), zktest.NewReplica, zkpaths.ReassignPartitions)
				}
			}, zktest.Fixture())
		})
	}
}
