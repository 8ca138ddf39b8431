package zktest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func transactional(t *testing.T, c *zktest.Cluster, user, id string, options ...kgo.Opt) *kgo.Client {
	return c.Client(t, user, append(options, kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// begin opens a transaction and writes value to each of the first n partitions of topic t.
func begin(ctx context.Context, t *testing.T, producer *kgo.Client, value string, n int32) {
	t.Helper()
	check(t, producer.BeginTransaction())
	for p := range n {
		check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p, Value: []byte(value)}).FirstErr())
	}
}

// mustRead fails unless read_committed finds just these values, in this order, in each of the first n
// partitions of t, and no transaction is open there.
func mustRead(ctx context.Context, t *testing.T, c *zktest.Cluster, user string, n int32, want ...string) {
	t.Helper()
	client := c.Client(t, user, kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	for p := range n {
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p, Value: []byte("end")}).FirstErr())
	}
	got, ended := make([][]string, n), int32(0)
	for ended < n {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("read_committed is stuck after %q", got)
		}
		for _, r := range fetches.Records() {
			if string(r.Value) == "end" {
				ended++
			} else {
				got[r.Partition] = append(got[r.Partition], string(r.Value))
			}
		}
	}
	for p := range got {
		if !slices.Equal(got[p], want) {
			t.Errorf("partition %d has %q, want %q", p, got[p], want)
		}
	}
}

func TestCommitAndAbort(t *testing.T) {
	for _, tc := range []struct {
		release string
		brokers int
	}{{"3.9", 1}, {"3.9", 2}, {"3.9", 3}, {"2.6", 1}, {"0.11.0", 2}} {
		t.Run(fmt.Sprintf("%s on %d", tc.release, tc.brokers), func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				producer := transactional(t, c, "", "id")
				for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
					begin(ctx, t, producer, fmt.Sprint(i), 3)
					check(t, producer.EndTransaction(ctx, end))
				}
				mustRead(ctx, t, c, "", 3, "0", "2")
			}, zktest.Release(tc.release), zktest.Brokers(tc.brokers), zktest.Topic("t", 3, tc.brokers))
		})
	}
}
