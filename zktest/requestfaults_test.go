package zktest_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// withFaults runs a test on virtual time, and fails it if a fault on requests is left over.
func withFaults(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster)) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		test(ctx, t, c)
		if left := c.RequestFaults(); len(left) > 0 {
			t.Errorf("not used up: %q", left)
		}
	}, zktest.Release("3.9"), zktest.Topic("t", 3, 3), zktest.Topic("one", 1, 3))
}

func produceOne(ctx context.Context, client *kgo.Client) error {
	return client.ProduceSync(ctx, &kgo.Record{Topic: "one", Value: []byte("v")}).FirstErr()
}

func mustHold(ctx context.Context, t *testing.T, c *zktest.Cluster, topic string, want int64) {
	t.Helper()
	ends, err := kadm.NewClient(admin(t, c)).ListEndOffsets(ctx, topic)
	check(t, errors.Join(err, ends.Error()))
	if got := ends[topic][0].Offset; got != want {
		t.Errorf("the topic has %d records, want %d", got, want)
	}
}

func TestLostAnswerToProduce(t *testing.T) {
	for name, tc := range map[string]struct {
		options []kgo.Opt
		records int64
	}{
		"idempotent": {nil, 1},
		"plain":      {[]kgo.Opt{kgo.DisableIdempotentWrite()}, 2},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				check(t, c.LoseAnswers(zktest.Requests{API: "Produce", Times: 1}))
				check(t, produceOne(ctx, c.Client(t, "", tc.options...)))
				mustHold(ctx, t, c, "one", tc.records)
			})
		})
	}
}

func TestFailedProduceWritesNothing(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.DisableIdempotentWrite())
		check(t, c.FailRequests(zktest.Requests{API: "Produce", Times: 2}, "NOT_ENOUGH_REPLICAS"))
		check(t, c.FailRequests(zktest.Requests{API: "Produce", Times: 1}, "INVALID_RECORD"))
		if err := produceOne(ctx, client); !errors.Is(err, kerr.InvalidRecord) {
			t.Errorf("after two retries: %v", err)
		}
		check(t, produceOne(ctx, client))
		mustHold(ctx, t, c, "one", 1)
	})
}

func TestFaultsOnEndTxn(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		once, producer := zktest.Requests{API: "EndTxn", Times: 1}, transactional(t, c, "id")
		check(t, c.FailRequests(once, "CONCURRENT_TRANSACTIONS"))
		check(t, c.LoseAnswers(once))
		begin(ctx, t, producer, "retried")
		check(t, producer.EndTransaction(ctx, kgo.TryCommit))

		check(t, c.FailRequests(once, "PRODUCER_FENCED"))
		begin(ctx, t, producer, "refused")
		if err := producer.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
			t.Errorf("commit: %v", err)
		}
		_, _, err := transactional(t, c, "id").ProducerID(ctx) // aborts what is still open
		check(t, err)
		mustRead(ctx, t, c, "retried")
	})
}

func TestFaultsOnOffsetCommit(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		admin := kadm.NewClient(c.Client(t, ""))
		commit := func(admin *kadm.Client, at int64) error {
			var offsets kadm.Offsets
			offsets.AddOffset("one", 0, at, -1)
			offsets.AddOffset("t", 0, at, -1)
			return admin.CommitAllOffsets(ctx, "g", offsets)
		}
		mustBeAt := func(want ...int64) {
			t.Helper()
			offsets, err := admin.FetchOffsets(ctx, "g")
			check(t, err)
			if got := []int64{offsets["one"][0].At, offsets["t"][0].At}; !slices.Equal(got, want) {
				t.Errorf("committed %v, want %v", got, want)
			}
		}
		check(t, commit(admin, 1))
		check(t, c.FailRequests(zktest.Requests{API: "OffsetCommit", Topic: "one", Times: 1}, "OFFSET_METADATA_TOO_LARGE"))
		if err := commit(admin, 2); !errors.Is(err, kerr.OffsetMetadataTooLarge) {
			t.Errorf("commit: %v", err)
		}
		mustBeAt(1, 2)

		check(t, c.LoseAnswers(zktest.Requests{API: "OffsetCommit", Times: 1}))
		if commit(kadm.NewClient(c.Client(t, "", kgo.RequestRetries(0))), 3) == nil {
			t.Error("the answer arrived")
		}
		mustBeAt(3, 3)
	})
}

// Within a session, a request does not name the topics that it fetches.
func TestFaultsOnFetch(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client, once := c.Client(t, "", kgo.ConsumeTopics("one")), zktest.Requests{API: "Fetch", Times: 1}
		var next int64
		mustGoOn := func() {
			t.Helper()
			time.Sleep(time.Minute / 2)
			check(t, produceOne(ctx, client))
			fetches := client.PollFetches(ctx)
			check(t, fetches.Err())
			if got := fetches.Records(); len(got) != 1 || got[0].Offset != next {
				t.Fatalf("read %v, want offset %d", got, next)
			}
			next++
		}
		mustGoOn()
		time.Sleep(time.Minute / 2)
		check(t, c.FailRequests(zktest.Requests{API: "Fetch", Topic: "one", Times: 1}, "TOPIC_AUTHORIZATION_FAILED"))
		if err := client.PollFetches(ctx).Err(); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("poll: %v", err)
		}
		check(t, c.FailRequests(once, "NOT_LEADER_OR_FOLLOWER"))
		check(t, c.FailRequests(once, "FETCH_SESSION_ID_NOT_FOUND"))
		check(t, c.LoseAnswers(once))
		mustGoOn()
		mustGoOn()
	})
}

func TestDelayedRequests(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.ProducerLinger(0))
		check(t, produceOne(ctx, client))
		mustTake := func(want time.Duration) {
			t.Helper()
			start := time.Now()
			check(t, produceOne(ctx, client))
			if got := time.Since(start).Round(time.Second); got != want {
				t.Errorf("took %v of virtual time, want %v", got, want)
			}
		}
		leader := c.Leader("one", 0)
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Broker: new(leader%3 + 1)}, time.Hour))
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Topic: "t"}, time.Hour))
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Broker: &leader, Times: 1}, 3*time.Second))
		mustTake(3 * time.Second)
		mustTake(0)
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Times: 1}, time.Hour))
		time.AfterFunc(2*time.Second, c.ClearRequestFaults)
		mustTake(2 * time.Second)
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Times: 1}, time.Hour))
		time.AfterFunc(2*time.Second, func() { _ = c.Heal(ctx) }) // the test may end before it does
		mustTake(2 * time.Second)
	})
}

func TestKillDropsDelayedRequestAndKeepsTheFault(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.CreateTopic(ctx, "alone", 1, 1))
		client, leader := c.Client(t, "", kgo.DisableIdempotentWrite()), c.Leader("alone", 0)
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Broker: &leader, Times: 2}, 8*time.Second))
		written := make(chan error, 1)
		client.Produce(ctx, &kgo.Record{Topic: "alone"}, func(_ *kgo.Record, err error) { written <- err })
		check(t, c.Await(ctx, func() bool { return strings.Contains(c.RequestFaults()[0], "the next Produce") }))
		check(t, c.Bounce(ctx, leader))
		check(t, <-written)
		mustHold(ctx, t, c, "alone", 1)
	})
}
