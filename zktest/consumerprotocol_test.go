package zktest_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func withConsumerProtocol(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster), options ...zktest.Option) {
	inBubble(t, 5*time.Minute, test, append(options, zktest.Fixture(), zktest.ConsumerProtocol(), zktest.Topic("orders", 2, 3))...)
}

// joinBilling starts a member of the classic protocol, unless the options have kgo.ServerSideBalancer.
func joinBilling(t *testing.T, c *zktest.Cluster, clientID string, options ...kgo.Opt) *kgo.Client {
	return c.Client(t, "", append(options, kgo.ClientID(clientID), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())...)
}

// firstHeartbeat returns the heartbeat with which a member joins billing.
func firstHeartbeat(member string, topics ...string) *kmsg.ConsumerGroupHeartbeatRequest {
	return &kmsg.ConsumerGroupHeartbeatRequest{Group: "billing", MemberID: member, RebalanceTimeoutMillis: 60_000,
		SubscribedTopicNames: topics, Topics: []kmsg.ConsumerGroupHeartbeatRequestTopic{}}
}

func TestWaitsAndTimelineKnowTheConsumerProtocol(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		first := joinBilling(t, c, "first", kgo.ServerSideBalancer())
		check(t, c.AwaitGroup(ctx, "billing", 1))
		check(t, first.CommitRecords(ctx, &kgo.Record{Topic: "orders", Offset: 4}))
		check(t, c.AwaitCommit(ctx, "billing", "orders", 0, 5))
		second := joinBilling(t, c, "second", kgo.ServerSideBalancer())
		check(t, c.AwaitGroup(ctx, "billing", 2))
		coordinator, err := c.Coordinator(ctx, "billing")
		check(t, err)
		check(t, c.Kill(ctx, coordinator))
		check(t, c.AwaitGroup(ctx, "billing", 2))
		second.Close()
		check(t, c.AwaitGroup(ctx, "billing", 1))
		time.Sleep(time.Second) // the timeline follows the commit of a change
		wantTimeline(t, c, `rebalancing \(member \S+ of client "first" joined\).*epoch \d is stable with 1 member.*`+
			`"second" joined.*epoch \d is stable with 2 members.*"second" left.*epoch \d is stable with 1 member`)
	})
}

// The first member has all partitions, and never gives one up.
func TestReconcilingGroupIsNotAssigned(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for _, member := range []string{"a", "b"} {
			_, err := firstHeartbeat(member, "orders").RequestWith(ctx, c.Client(t, ""))
			check(t, err)
		}
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		wantError(t, c.AwaitGroup(ctx, "billing", 2), "it is Reconciling with 2 members and 2 partitions")
	})
}

func TestFaultsOnTheConsumerProtocol(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		joinBilling(t, c, "first", kgo.ServerSideBalancer())
		joinBilling(t, c, "second", kgo.ServerSideBalancer())
		check(t, c.AwaitGroup(ctx, "billing", 2))
		inner := newLoggingTest(t)
		c.WarnOfMissedFaults(inner)
		check(t, c.FailRequests(zktest.Requests{API: "Heartbeat"}, "NOT_COORDINATOR"))
		aim := zktest.Requests{API: "ConsumerGroupHeartbeat", Group: "billing", ClientID: "second"}
		check(t, c.FailRequests(aim, "FENCED_MEMBER_EPOCH"))
		time.Sleep(5 * time.Second)
		aim.Applied = true
		wantError(t, c.FailRequests(aim, "FENCED_MEMBER_EPOCH"), "give one of UNKNOWN_MEMBER_ID")
		check(t, c.FailRequests(aim, "UNKNOWN_MEMBER_ID"))
		time.Sleep(5 * time.Second)
		check(t, c.AwaitGroup(ctx, "billing", 2))
		wantTimeline(t, c, `rebalancing \(a fault removed member \S+ of client "second"\).*"second" joined`)
		const hint = `The members of the group "billing" use group.protocol=consumer and send no Heartbeat; set the fault on ConsumerGroupHeartbeat`
		if log := inner.end(); strings.Count(log, "hit nothing") != 1 || !strings.Contains(log, hint) {
			t.Errorf("the warnings are %q", log)
		}
	})
}

func TestRefusalsOfTheConsumerProtocolWarnOnce(t *testing.T) {
	classic := &kmsg.JoinGroupRequest{Group: "billing", SessionTimeoutMillis: 10_000, RebalanceTimeoutMillis: 1000,
		ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}
	sticky := firstHeartbeat("b", "orders")
	sticky.ServerAssignor = new("sticky")
	forgotten := firstHeartbeat("b", "orders")
	forgotten.Group, forgotten.MemberEpoch = "gone", 3
	serverSide := []kgo.Opt{kgo.ServerSideBalancer()}
	for name, tc := range map[string]struct {
		member  []kgo.Opt
		request kmsg.Request
		want    string // "" means no warning
	}{
		"a classic member":    {serverSide, classic, "the members use group.protocol=consumer"},
		"a classic group":     {nil, firstHeartbeat("b", "orders"), "the members use group.protocol=classic"},
		"another strategy":    {nil, classic, "partition.assignment.strategy"},
		"a full group":        {serverSide, firstHeartbeat("b", "orders"), "full with 1 member; raise the brokers' group.consumer.max.size"},
		"an unknown assignor": {serverSide, sticky, `"sticky", but the brokers' group.consumer.assignors has only uniform and range`},
		"a forgotten member":  {serverSide, forgotten, ""},
	} {
		t.Run(name, func(t *testing.T) {
			withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				joinBilling(t, c, "first", tc.member...)
				check(t, c.AwaitGroup(ctx, "billing", 1))
				for range 2 {
					_, err := c.Client(t, "", kgo.ClientID("late")).Request(ctx, tc.request)
					check(t, err)
				}
				lines := slices.DeleteFunc(c.Timeline(), func(line string) bool { return !strings.Contains(line, `client "late" cannot`) })
				if len(lines) != min(len(tc.want), 1) || !strings.Contains(strings.Join(lines, ""), tc.want) {
					t.Errorf("the warnings are %q, want %q", lines, tc.want)
				}
			}, zktest.Set("group.consumer.max.size", "1"))
		})
	}
}

func TestACLsOfTheConsumerProtocol(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		admin, user := c.Client(t, "admin"), c.Client(t, "nobody")
		allow := func(acl *kadm.ACLBuilder, op kadm.ACLOperation) {
			_, err := kadm.NewClient(admin).CreateACLs(ctx, acl.Allow("User:nobody").Operations(op).ResourcePatternType(kadm.ACLPatternLiteral))
			check(t, err)
			time.Sleep(time.Second)
		}
		_, err := firstHeartbeat("admin", "missing").RequestWith(ctx, admin)
		check(t, err)
		coordinator, err := c.Coordinator(ctx, "billing")
		check(t, err)
		join := func(client *kgo.Client, req *kmsg.ConsumerGroupHeartbeatRequest, want error) *kmsg.ConsumerGroupHeartbeatResponse {
			t.Helper()
			resp := askOnce[*kmsg.ConsumerGroupHeartbeatResponse](ctx, t, client, coordinator, req)
			mustBe(t, kerr.ErrorForCode(resp.ErrorCode), want)
			return resp
		}
		describe := func(want error) kmsg.ConsumerGroupDescribeResponseGroup {
			t.Helper()
			req := &kmsg.ConsumerGroupDescribeRequest{Groups: []string{"billing"}, IncludeAuthorizedOperations: true}
			g := askOnce[*kmsg.ConsumerGroupDescribeResponse](ctx, t, user, coordinator, req).Groups[0]
			mustBe(t, kerr.ErrorForCode(g.ErrorCode), want)
			return g
		}

		describe(kerr.GroupAuthorizationFailed)
		allow(kadm.NewACLs().Groups("billing"), kadm.OpDescribe)
		if got := describe(nil).AuthorizedOperations; got != 1<<kadm.OpDescribe {
			t.Errorf("the authorized operations are %b", got)
		}
		join(user, firstHeartbeat("user", "orders"), kerr.GroupAuthorizationFailed)
		allow(kadm.NewACLs().Groups("billing"), kadm.OpRead)
		allow(kadm.NewACLs().Topics("orders"), kadm.OpDescribe)
		join(user, firstHeartbeat("user", "orders", "secret"), kerr.TopicAuthorizationFailed)

		byPattern := firstHeartbeat("user")
		byPattern.SubscribedTopicRegex = new("orders|secret")
		join(user, byPattern, nil)
		if got := join(user, byPattern, nil).Assignment.Topics; len(got) != 1 || len(got[0].Partitions) != 2 {
			t.Errorf("the pattern has got %+v, want only orders", got)
		}
		describe(nil)
		join(admin, firstHeartbeat("admin", "secret"), nil)
		if members := describe(kerr.TopicAuthorizationFailed).Members; len(members) > 0 {
			t.Errorf("the refusal shows %+v", members)
		}
	}, zktest.Secure(), zktest.Topic("secret", 1, 1))
}
