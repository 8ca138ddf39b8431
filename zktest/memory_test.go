package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

const (
	memoryLimit = 12 << 20
	largeValue  = 100_000
)

// withScarceMemory runs a test on three brokers. The topic "large" is on one of them.
func withScarceMemory(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster)) {
	inBubble(t, time.Hour, test, zktest.Fixture(), zktest.Set("zkc.log.memory.bytes", fmt.Sprint(memoryLimit)),
		zktest.Topic("large", 1, 1), zktest.Topic("small", 1, 3))
}

// fillMemory writes to "large" until it is refused, and returns the number of acknowledged records.
func fillMemory(ctx context.Context, t *testing.T, c *zktest.Cluster) int {
	t.Helper()
	client := c.Client(t, "", kgo.ProducerBatchCompression(kgo.NoCompression()))
	for acked := range 2 * memoryLimit / largeValue {
		err := client.ProduceSync(ctx, &kgo.Record{Topic: "large", Value: make([]byte, largeValue)}).FirstErr()
		if !errors.Is(err, kerr.PolicyViolation) {
			check(t, err)
			continue
		}
		if acked*largeValue < memoryLimit*3/4 {
			t.Errorf("only %d bytes of %d were taken", acked*largeValue, memoryLimit)
		}
		return acked
	}
	t.Fatal("twice the limit was acknowledged")
	return 0
}

func TestFullMemoryKeepsAllAcknowledgedRecords(t *testing.T) {
	withScarceMemory(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		acked := fillMemory(ctx, t, c)
		if records, err := c.Records(ctx, "large"); err != nil || len(records) != acked {
			t.Errorf("%d of %d records are left, error %v", len(records), acked, err)
		}
		if lost, err := c.LostRecords(ctx); err != nil || len(lost) > 0 {
			t.Errorf("lost %v, error %v", lost, err)
		}
	})
}

func TestMemoryIsGivenBack(t *testing.T) {
	withScarceMemory(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		fillMemory(ctx, t, c)
		check(t, c.DeleteTopic(ctx, "large"))
		check(t, c.CreateTopic(ctx, "large", 1, 1))
		fillMemory(ctx, t, c)
		check(t, c.Reset(ctx))
		fillMemory(ctx, t, c)
	})
}

func TestCommitsAndTransactionsWorkInFullMemory(t *testing.T) {
	withScarceMemory(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		fillMemory(ctx, t, c)
		client := c.Client(t, "", kgo.TransactionalID("id"))
		for i := range int64(20) {
			check(t, client.BeginTransaction())
			check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "small"}).FirstErr())
			check(t, client.EndTransaction(ctx, kgo.TryCommit))
			var offsets kadm.Offsets
			offsets.AddOffset("large", 0, i, -1)
			check(t, kadm.NewClient(client).CommitAllOffsets(ctx, "g", offsets))
		}
		if records, err := c.Records(ctx, "small"); err != nil || len(records) != 20 {
			t.Errorf("%d records were committed, error %v", len(records), err)
		}
	})
}
