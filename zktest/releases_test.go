package zktest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestEveryReleaseStartsAndFailsOver(t *testing.T) {
	t.Parallel()
	candidates := []string{"0.9", "0.10.0-IV0", "0.10.0", "0.10.1", "0.10.2", "0.11.0-IV0", "0.11.0", "2.4-IV0", "2.7-IV1", "2.8-IV0"}
	for i := 10; i < 50; i++ {
		candidates = append(candidates, fmt.Sprintf("%d.%d", i/10, i%10))
	}
	for _, release := range candidates {
		if _, err := kafka.ParseProtocolVersion(release); err != nil {
			continue
		}
		t.Run(release, func(t *testing.T) {
			inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				first := c.Leader("t", 0)
				check(t, c.Kill(ctx, first))
				_, err := c.AwaitLeader(ctx, "t", 0, first)
				check(t, err)
				check(t, c.Restart(ctx, first))
				check(t, c.Await(ctx, func() bool { return inISR(c, 0, first) }))
			}, zktest.Release(release), zktest.Brokers(2), zktest.Topic("t", 1, 2))
		})
	}
}

// Only from Kafka 3.7 on does the high watermark stop while the ISR is below min.insync.replicas.
func TestReleaseDecidesWhatIsReadableBelowMinISR(t *testing.T) {
	t.Parallel()
	for release, want := range map[string]int64{"": 1, "2.4.1": 1, "3.6": 1, "3.7": 0} {
		options := []zktest.Option{zktest.Brokers(2), zktest.Topic("t", 1, 2)}
		if release != "" {
			options = append(options, zktest.Release(release))
		}
		inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			client := c.Client(t, "", kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.LeaderAck()))
			admin := kadm.NewClient(client)
			altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("2")}}, "t")
			check(t, err)
			check(t, altered[0].Err)
			follower := 3 - c.Leader("t", 0)
			check(t, c.Pause(ctx, follower))
			check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t"}).FirstErr())
			check(t, c.Await(ctx, func() bool { return !inISR(c, 0, follower) }))
			time.Sleep(time.Second)
			ends, err := admin.ListEndOffsets(ctx, "t")
			check(t, err)
			if got := ends["t"][0]; got.Offset != want || got.Err != nil {
				t.Errorf("release %q: the high watermark is %d (%v), want %d", release, got.Offset, got.Err, want)
			}
		}, options...)
	}
}

func TestDefaultReleaseAlsoServesLaterRequests(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		conn, err := wire.Dial(ctx, c.Bootstrap()[0], wire.DialOptions{Dialer: c.DialKafka})
		check(t, err)
		defer conn.Close()
		offered, err := conn.APIVersions(ctx)
		check(t, err)
		for key, want := range map[kmsg.Key]int16{kmsg.Fetch: 11, kmsg.DescribeCluster: 1, kmsg.AlterUserSCRAMCredentials: 0, kmsg.LeaderAndISR: 7} {
			if got, ok := offered[int16(key)]; !ok || got.Max != want {
				t.Errorf("%s: offered %t, up to %d, want %d", key.Name(), ok, got.Max, want)
			}
		}
	}, zktest.Brokers(1))
}
