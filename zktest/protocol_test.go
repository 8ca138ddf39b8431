package zktest_test

import (
	"context"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestOlderProtocolVersionKeepsRecords(t *testing.T) {
	for _, tc := range []struct {
		release, protocol string
		fetch             int16
		announces, ids    bool
	}{
		{"3.9", "2.6", 17, true, false},
		{"3.9", "2.7", 17, false, false},
		{"3.9", "2.8", 17, false, true},
		{"3.9", "2.4", 17, true, false},
		{"2.8", "2.4", 12, true, false},
	} {
		t.Run(tc.release+" with "+tc.protocol, func(t *testing.T) {
			t.Parallel()
			inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				conn, err := wire.Dial(ctx, c.Bootstrap()[0], wire.DialOptions{Dialer: c.DialKafka})
				check(t, err)
				offered, err := conn.APIVersions(ctx)
				conn.Close()
				if got := offered[int16(kmsg.Fetch)].Max; got != tc.fetch || err != nil {
					t.Errorf("Fetch is offered up to %d (%v), want %d", got, err, tc.fetch)
				}
				if topic := c.ZooKeeper.Data("/brokers/topics/t"); strings.Contains(topic, "topic_id") != tc.ids {
					t.Errorf("the topic is %s", topic)
				}
				keepsRecords(ctx, t, c)
				time.Sleep(time.Minute) // the longest delay of an announcement
				if n, _ := c.ZooKeeper.Node("/isr_change_notification"); (n.Stat.Cversion > 0) != tc.announces {
					t.Errorf("the children of /isr_change_notification changed %d times", n.Stat.Cversion)
				}
			}, zktest.Release(tc.release), zktest.ProtocolVersion(tc.protocol), zktest.Topic("t", 1, 2))
		})
	}
}

// keepsRecords writes to t-0, kills its leader, moves it to the one broker that never had it, and reads it.
func keepsRecords(ctx context.Context, t *testing.T, c *zktest.Cluster) {
	producer := c.Client(t, "")
	var want, got []string
	produce := func() {
		for range 10 {
			want = append(want, strconv.Itoa(len(want)))
			check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte(want[len(want)-1])}).FirstErr())
		}
	}
	produce()
	first := c.Leader("t", 0)
	check(t, c.Kill(ctx, first))
	second, err := c.AwaitLeader(ctx, "t", 0, first)
	check(t, err)
	produce()

	third := 6 - first - second
	var move kadm.AlterPartitionAssignmentsReq
	move.Assign("t", 0, []int32{int32(third)})
	moved, err := kadm.NewClient(producer).AlterPartitionAssignments(ctx, move)
	check(t, err)
	check(t, moved.Error())
	check(t, c.Await(ctx, func() bool { p, _ := c.Partition("t", 0); return slices.Equal(p.ISR, []kafka.BrokerID{third}) }))
	produce()

	consumer := c.Client(t, "", kgo.ConsumeTopics("t"))
	for len(got) < len(want) && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, want) {
		t.Errorf("read %v, wrote %v", got, want)
	}
}

func TestProtocolVersionMustFitTheRelease(t *testing.T) {
	for version, want := range map[string]string{"2.7": "newer than the emulated release", "x": "is not a Kafka release", "": "is not a Kafka release"} {
		if _, err := zktest.NewCluster(t.Context(), zktest.ProtocolVersion(version)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", version, err)
		}
	}
}
