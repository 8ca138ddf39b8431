package zktest_test

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestRefusalsForGoodWarnOnce(t *testing.T) {
	type action func(context.Context, *testing.T, *zktest.Cluster, func(...kgo.Opt) *kgo.Client)
	send := func(req kmsg.Request, options ...kgo.Opt) action {
		return func(ctx context.Context, _ *testing.T, _ *zktest.Cluster, client func(...kgo.Opt) *kgo.Client) {
			_, _ = client(options...).Request(ctx, req) // only the warning matters
		}
	}
	join := func(protocol string, session int32) *kmsg.JoinGroupRequest {
		return &kmsg.JoinGroupRequest{Group: "g", SessionTimeoutMillis: session, RebalanceTimeoutMillis: 1000, InstanceID: &protocol,
			ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: protocol}}}
	}
	heartbeat := &kmsg.ConsumerGroupHeartbeatRequest{Group: "g"}
	for name, tc := range map[string]struct {
		release string
		do      action
		want    string // "" means no warning
	}{
		"the new group protocol": {"3.9", func(ctx context.Context, t *testing.T, _ *zktest.Cluster, client func(...kgo.Opt) *kgo.Client) {
			for software, want := range map[string]int16{"kgo": 0, "librdkafka": 1, "confluent-kafka-python": 1} {
				resp, err := heartbeat.RequestWith(ctx, client(kgo.SoftwareNameAndVersion(software, "2.16.0")).Broker(1))
				if err != nil || resp.Version != want || resp.ErrorCode == 0 {
					t.Errorf("%s got %+v, %v; want a refusal of version %d", software, resp, err, want)
				}
			}
		}, `group "g" with group.protocol=consumer.*set group.protocol=classic.*rebalance.protocols=classic,consumer.*ConsumerProtocol`},
		"a share group":       {"3.9", send(&kmsg.FindCoordinatorRequest{CoordinatorType: 2, CoordinatorKey: "g"}), `share group`},
		"a short session":     {"3.9", send(join("range", 10)), `session.timeout.ms of 10 is outside 6000 to 1800000`},
		"an ordinary session": {"3.9", send(join("range", 10_000)), ""},
		"two strategies": {"3.9", func(ctx context.Context, t *testing.T, c *zktest.Cluster, client func(...kgo.Opt) *kgo.Client) {
			send(join("range", 10_000))(ctx, t, c, client)
			send(join("sticky", 10_000))(ctx, t, c, client)
		}, `partition.assignment.strategy`},
		"a long transaction": {"3.9", send(&kmsg.InitProducerIDRequest{TransactionalID: new("id"), TransactionTimeoutMillis: 1 << 30, ProducerID: -1, ProducerEpoch: -1}),
			`transaction.timeout.ms of 1073741824 is outside 1 to 900000`},
		"too few brokers": {"3.9", send(&kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("new")}}}),
			`topic new, .* fewer than 4 live brokers.*default.replication.factor`},
		"an injected error": {"3.9", func(ctx context.Context, t *testing.T, c *zktest.Cluster, client func(...kgo.Opt) *kgo.Client) {
			check(t, c.FailRequests(zktest.Requests{API: "JoinGroup", Times: 1}, "INVALID_SESSION_TIMEOUT"))
			send(join("range", 10_000))(ctx, t, c, client)
		}, ""},
		"too few replicas": {"2.6", func(ctx context.Context, t *testing.T, _ *zktest.Cluster, client func(...kgo.Opt) *kgo.Client) {
			producer := client(kgo.RecordRetries(2), kgo.DisableIdempotentWrite())
			_, err := kadm.NewClient(producer).AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "min.insync.replicas", Value: new("2")}}, "one")
			check(t, err)
			time.Sleep(time.Second)
			wantError(t, produceOne(ctx, producer), "NOT_ENOUGH_REPLICAS")
		}, `cannot write to one: .*min.insync.replicas exceeds the replication factor`},
	} {
		t.Run(name, func(t *testing.T) {
			log, hook := logtest.NewNullLogger()
			log.SetLevel(logrus.WarnLevel)
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				for range 2 {
					tc.do(ctx, t, c, func(options ...kgo.Opt) *kgo.Client {
						return c.Client(t, "", append(options, kgo.ClientID("billing"))...)
					})
				}
				var logged []string
				for _, e := range hook.AllEntries() {
					logged = append(logged, e.Message)
				}
				for _, lines := range [][]string{logged, c.Timeline()} {
					lines = slices.DeleteFunc(lines, func(line string) bool { return !strings.Contains(line, `client "billing" `) })
					if len(lines) != min(len(tc.want), 1) || !regexp.MustCompile(tc.want).MatchString(strings.Join(lines, "")) {
						t.Errorf("the warnings are %q, want %q", lines, tc.want)
					}
				}
			}, zktest.Release(tc.release), zktest.Topic("one", 1, 1), zktest.Set("default.replication.factor", "4"), zktest.Log(log))
		})
	}
}
