package zktest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestOnlyLeadersRefuseABatchAboveSegmentBytes(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := c.Client(t, "", kgo.ProducerBatchCompression(kgo.NoCompression()))
		write := func() error {
			return producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: make([]byte, 2000)}).FirstErr()
		}
		leader := c.Leader("t", 0)
		follower := leader%3 + 1
		check(t, c.Stop(ctx, follower))
		check(t, write())

		_, err := kadm.NewClient(producer).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "segment.bytes", Value: new("1000")}}, "t")
		check(t, err)
		time.Sleep(time.Second)
		if err := write(); !errors.Is(err, kerr.RecordListTooLarge) {
			t.Errorf("got %v, want RECORD_LIST_TOO_LARGE", err)
		}

		check(t, c.Start(ctx, follower))
		check(t, c.MoveLeader(ctx, "t", 0, follower))
		if records, err := c.Records(ctx, "t"); err != nil || len(records) != 1 {
			t.Errorf("the follower has copied %d records, want 1; error %v", len(records), err)
		}
	}, zktest.Fixture(), zktest.Topic("t", 1, 3))
}
