package zktest_test

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// Kafka 3.9.1 lets only the id -3 read beyond the high watermark.
func TestFetchWithNegativeReplicaID(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		p, _ := c.Partition("t", 0)
		check(t, c.Pause(ctx, p.ISR[1]))
		client := c.Client(t, "", kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
		row := kmsg.NewFetchRequestTopicPartition()
		row.PartitionMaxBytes = 1 << 20
		for id, want := range map[int32]bool{-1: false, -2: false, -3: true} {
			req := kmsg.NewPtrFetchRequest()
			req.ReplicaID, req.Topics = id, []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{row}}}
			got := askOnce[*kmsg.FetchResponse](ctx, t, client, p.Leader, req).Topics[0].Partitions[0]
			if got.ErrorCode != 0 || len(got.RecordBatches) > 0 != want {
				t.Errorf("the id %d got the error %d and %d bytes", id, got.ErrorCode, len(got.RecordBatches))
			}
		}
	}, zktest.Topic("t", 1, 2))
}
