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

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func mustHaveHits(t *testing.T, c *zktest.Cluster, name string, want int) {
	t.Helper()
	if got, err := c.Hits(name); got != want || err != nil {
		t.Errorf("%s has %d hits, want %d; error %v", name, got, want, err)
	}
}

// With one broker, each request has both partitions.
func TestFaultForOnePartition(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(time.Second))
		both := func() (failed []int32) {
			for _, r := range client.ProduceSync(ctx, &kgo.Record{Topic: "t"}, &kgo.Record{Topic: "t", Partition: 1}) {
				if r.Err != nil {
					failed = append(failed, r.Record.Partition)
				}
			}
			return failed
		}
		second := zktest.Requests{API: "Produce", Partition: "t-1", Times: 1}
		check(t, c.FailRequests(second, "NOT_ENOUGH_REPLICAS"))
		if failed := both(); failed != nil {
			t.Errorf("%v failed in spite of retries", failed)
		}
		check(t, c.FailRequests(second, "INVALID_RECORD"))
		if failed := both(); !slices.Equal(failed, []int32{1}) {
			t.Errorf("%v failed, want partition 1", failed)
		}
		admin := kadm.NewClient(c.Client(t, ""))
		ends, err := admin.ListEndOffsets(ctx, "t")
		if err != nil || ends["t"][0].Offset != 2 || ends["t"][1].Offset != 1 {
			t.Errorf("the ends are %v, want 2 and 1; error %v", ends, err)
		}

		check(t, c.FailRequests(zktest.Requests{API: "OffsetCommit", Partition: "t-1", Times: 1, Applied: true}, "REQUEST_TIMED_OUT"))
		committed, err := admin.CommitOffsets(ctx, "g", ends.Offsets())
		if err != nil || committed["t"][0].Err != nil || !errors.Is(committed["t"][1].Err, kerr.RequestTimedOut) {
			t.Errorf("the commit gave %v, %v", committed, err)
		}
		check(t, c.AwaitCommit(ctx, "g", "t", 1, 1))

		check(t, c.FailRequests(zktest.Requests{API: "Metadata", Partition: "t-1"}, "LEADER_NOT_AVAILABLE"))
		for _, p := range metadata(t, c, c.Bootstrap()[0], "t").Topics[0].Partitions {
			if hit := p.Partition == 1; hit != (p.Leader == -1) || hit != (p.ErrorCode == int16(kafka.LeaderNotAvailable)) {
				t.Errorf("metadata: %+v", p)
			}
		}
	}, zktest.Release("3.9"), zktest.Brokers(1), zktest.Topic("t", 2, 1))
}

// A fault counts the requests that it skips even while an older one acts on them.
func TestSkip(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.FailRequests(zktest.Requests{API: "Produce", ClientID: "a", Times: 1}, "INVALID_RECORD"))
		check(t, c.FailRequests(zktest.Requests{API: "Produce", ClientID: "a", Skip: 2, Times: 2}, "INVALID_RECORD"))
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", ClientID: "a", Skip: 4, Times: 1}, 5*time.Second))
		a, b := c.Client(t, "", kgo.ClientID("a"), kgo.DisableIdempotentWrite()), c.Client(t, "", kgo.ClientID("b"))
		var got []string
		for range 6 {
			check(t, produceOne(ctx, b))
			switch start, err := time.Now(), produceOne(ctx, a); {
			case err != nil:
				got = append(got, "failed")
			case time.Since(start) >= 5*time.Second:
				got = append(got, "late")
			default:
				got = append(got, "ok")
			}
		}
		if got := strings.Join(got, " "); got != "failed ok failed failed late ok" {
			t.Error(got)
		}
	})
}

func TestAwaitHits(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.DelayRequests(zktest.Requests{API: "Produce", Name: "held", Times: 1}, time.Hour))
		check(t, c.LoseAnswers(zktest.Requests{API: "Produce", Times: 2}))
		wantError(t, c.AwaitHits(context.Background(), "held", 1), "waited 30s for 1 hit of a fault, and it has 0: all brokers (held): the next Produce request waits")
		wantError(t, c.AwaitHits(ctx, "held", 2), "ends after 1 hit")
		wantError(t, c.AwaitHits(ctx, "hled", 1), "did you mean held?")
		wantError(t, c.AwaitHits(ctx, "held", 0), "from 1")

		done, client := make(chan error), c.Client(t, "")
		go func() { done <- produceOne(ctx, client) }()
		check(t, c.AwaitHits(ctx, "held", 1))
		mustHaveHits(t, c, "produce", 0) // the latest on that API
		check(t, c.AwaitHits(ctx, "Produce", 2))
		check(t, <-done)
		mustHaveHits(t, c, "held", 1)

		check(t, c.LoseAnswers(zktest.Requests{API: "Produce"}))
		time.AfterFunc(time.Second, c.ClearRequestFaults)
		wantError(t, c.AwaitHits(ctx, "Produce", 1), "cleared after 0 hits")
	})
}

// The error is not sent, because the sender is no member.
func TestRefundedFaultHasNoHit(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.FailRequests(appliedOnce("OffsetCommit"), "UNKNOWN_MEMBER_ID"))
		var offsets kadm.Offsets
		offsets.AddOffset("one", 0, 1, -1)
		check(t, kadm.NewClient(c.Client(t, "")).CommitAllOffsets(ctx, "g", offsets))
		mustHaveHits(t, c, "OffsetCommit", 0)
		c.ClearRequestFaults()
	})
}

func TestDelayOfAllRequests(t *testing.T) {
	withFaults(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.DelayRequests(zktest.Requests{API: "all"}, time.Second))
		start := time.Now()
		check(t, c.Kill(ctx, c.Leader("one", 0))) // the controller's requests pass
		mustHaveHits(t, c, "all", 0)
		check(t, produceOne(ctx, c.Client(t, "")))
		if hits, _ := c.Hits("all"); hits < 3 || time.Since(start) < 3*time.Second {
			t.Errorf("Metadata, InitProducerId and Produce took %v, with %d hits", time.Since(start), hits)
		}
		c.ClearRequestFaults()
	})
}

func TestBadlyAimedFaults(t *testing.T) {
	withFaults(t, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
		for want, which := range map[string]zktest.Requests{
			"unknown partition t-3":                   {API: "Produce", Partition: "t-3"},
			"did you mean one?":                       {API: "Produce", Partition: "onee-0"},
			`"t" is not a partition`:                  {API: "Produce", Partition: "t"},
			"leave the topic out":                     {API: "Produce", Partition: "t-0", Topic: "t"},
			"cannot be limited to a partition":        {API: "CreateTopics", Partition: "t-0"},
			"cannot be limited to a group":            {API: "Fetch", Group: "g"},
			"cannot be limited to a transactional id": {API: "Heartbeat", TransactionalID: "id"},
			"leave one out":                           {API: "FindCoordinator", Group: "g", TransactionalID: "id"},
			"skip is -1":                              {API: "Produce", Skip: -1},
			"cannot name a fault":                     {API: "Produce", Name: "a/b"},
			"client has 32768 bytes":                  {API: "Produce", ClientID: strings.Repeat("x", 32768)},
			"group has 32768 bytes":                   {API: "Heartbeat", Group: strings.Repeat("x", 32768)},
			"name one api":                            {API: "all"},
		} {
			wantError(t, c.FailRequests(which, "INVALID_REQUEST"), want)
		}
		check(t, c.LoseAnswers(zktest.Requests{API: "Produce", Partition: "new-5", NewTopic: true}))
		c.ClearRequestFaults()
	})
}

func TestFailedTestNamesTheFaultsThatHitNothing(t *testing.T) {
	inner := &loggingTest{innerTest: innerTest{TB: t}}
	c := zktest.StartCluster(inner, zktest.InMemory(), zktest.Brokers(1), zktest.Topic("one", 1, 1))
	check(t, c.FailRequests(zktest.Requests{API: "Heartbeat", Group: "typo", Times: 1}, "NOT_COORDINATOR"))
	c.ClearRequestFaults()
	check(t, c.DelayRequests(zktest.Requests{API: "Produce", Times: 1}, time.Millisecond))
	check(t, c.LoseAnswers(zktest.Requests{API: "Produce", Partition: "one-0", Skip: 2, Times: 1}))
	check(t, produceOne(t.Context(), c.Client(t, "")))
	inner.failure = "as planned"
	for _, cleanup := range slices.Backward(inner.cleanups) {
		cleanup()
	}
	const want = `Kafka faults that hit nothing:
all brokers: the next Heartbeat request of group "typo" fails with NOT_COORDINATOR
all brokers: after 2 skipped, the next Produce request for one-0 is carried out, but not answered (it has skipped 1)
`
	if !strings.HasSuffix(inner.log, want) {
		t.Errorf("the log is\n%s\nand should end with\n%s", inner.log, want)
	}
}
