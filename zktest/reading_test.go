package zktest_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// slowMember starts at the end of the log, as most clients do, and asks for that a second after its assignment.
// All have the same client id.
func slowMember(t *testing.T, c *zktest.Cluster, group string, options ...kgo.Opt) *kgo.Client {
	slowly := kgo.AdjustFetchOffsetsFn(func(_ context.Context, offsets map[string]map[int32]kgo.Offset) (map[string]map[int32]kgo.Offset, error) {
		time.Sleep(time.Second)
		return offsets, nil
	})
	return c.Client(t, "", append([]kgo.Opt{kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()), slowly}, options...)...)
}

// writeAndCount writes a record to both partitions of orders, and returns how many the members get.
func writeAndCount(ctx context.Context, t *testing.T, c *zktest.Cluster, members ...*kgo.Client) (got int) {
	t.Helper()
	producer := c.Client(t, "", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0))
	check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
	time.Sleep(10 * time.Second)
	for _, m := range members {
		ctx, cancel := context.WithTimeout(ctx, time.Second)
		for ctx.Err() == nil {
			got += m.PollFetches(ctx).NumRecords()
		}
		cancel()
	}
	return got
}

func mustReadBoth(ctx context.Context, t *testing.T, c *zktest.Cluster, group string, members ...*kgo.Client) {
	t.Helper()
	check(t, c.AwaitReading(ctx, group, len(members)))
	if got := writeAndCount(ctx, t, c, members...); got != 2 {
		t.Errorf("%s got %d of 2 records", group, got)
	}
}

func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	t.Cleanup(cancel)
	return ctx
}

func TestWaitForTheGroupStillEndsAtTheAssignment(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		member := slowMember(t, c, "billing")
		check(t, c.AwaitGroup(ctx, "billing", 1))
		if got := writeAndCount(ctx, t, c, member); got != 0 {
			t.Errorf("the member got %d records, so the tests of AwaitReading prove nothing", got)
		}
	})
}

func TestReadingGroupMissesNoRecord(t *testing.T) {
	t.Parallel()
	for protocol, option := range map[string]kgo.Opt{"eager": kgo.Balancers(kgo.RangeBalancer()),
		"cooperative": kgo.Balancers(kgo.CooperativeStickyBalancer()), "consumer protocol": kgo.ServerSideBalancer()} {
		for name, test := range map[string]func(context.Context, *testing.T, *zktest.Cluster){
			"one member": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				mustReadBoth(ctx, t, c, "billing", slowMember(t, c, "billing", option))
			},
			"a second member": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				first := slowMember(t, c, "billing", option)
				check(t, c.AwaitReading(ctx, "billing", 0))
				mustReadBoth(ctx, t, c, "billing", first, slowMember(t, c, "billing", option))
			},
			"a second group": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				slowMember(t, c, "shipping", option, kgo.FetchMaxWait(100*time.Millisecond))
				check(t, c.AwaitReading(ctx, "shipping", 1))
				mustReadBoth(ctx, t, c, "billing", slowMember(t, c, "billing", option))
			},
			"after a reset": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				member := slowMember(t, c, "billing", option)
				check(t, c.AwaitReading(ctx, "billing", 1))
				check(t, c.Reset(ctx))
				mustReadBoth(ctx, t, c, "billing", member)
			},
			"after the death of a leader and the coordinator": func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				member := slowMember(t, c, "billing", option)
				check(t, c.AwaitReading(ctx, "billing", 1))
				coordinator, err := c.Coordinator(ctx, "billing")
				check(t, err)
				check(t, c.Kill(ctx, coordinator))
				check(t, c.Kill(ctx, c.Leader("orders", 0)))
				mustReadBoth(ctx, t, c, "billing", member)
			},
		} {
			t.Run(protocol+", "+name, func(t *testing.T) { withConsumerProtocol(t, test) })
		}
	}
}

// In the consumer protocol a group is stable before that is replicated, and its member is told only afterward.
func TestFetchesBeforeAnUnreplicatedAssignmentDoNotCount(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		member := slowMember(t, c, "billing", kgo.ServerSideBalancer())
		check(t, c.AwaitReading(ctx, "billing", 1))
		coordinator, err := c.Coordinator(ctx, "billing")
		check(t, err)
		check(t, c.Reset(ctx))
		// The member goes on fetching until its heartbeat fails.
		check(t, c.DelayRequests(zktest.Requests{API: "ConsumerGroupHeartbeat", Times: 1}, 2*time.Second))
		check(t, c.Pause(ctx, coordinator%3+1))
		check(t, c.AwaitGroup(ctx, "billing", 1))

		soon, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		wantError(t, c.AwaitReading(soon, "billing", 1), "has not fetched orders-0, orders-1")
		check(t, c.Heal(ctx))
		mustReadBoth(ctx, t, c, "billing", member)
	})
}

func TestWaitForReadingNamesWhoHasNotFetched(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		member := slowMember(t, c, "billing")
		member.PauseFetchPartitions(map[string][]int32{"orders": {1}})
		err := c.AwaitReading(briefly(t), "billing", 0)
		wantError(t, err, `waited 20s for group "billing" to read; member "kgo-`)
		wantError(t, err, `of client "kgo" has not fetched orders-1; most clients fetch only while`)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v is no timeout", err)
		}

		slowMember(t, c, "shipping")
		wantError(t, c.AwaitReading(briefly(t), "shipping", 1), `has not fetched orders-1, or a member of "billing" with the same client id has not`)

		check(t, member.CommitRecords(ctx, &kgo.Record{Topic: "orders", Offset: -1}, &kgo.Record{Topic: "orders", Partition: 1, Offset: -1}))
		check(t, c.AwaitReading(briefly(t), "billing", 0))
		wantError(t, c.AwaitReading(briefly(t), "billing", 2), "to read with 2 members; it is Stable with 1 member")
		wantError(t, c.AwaitReading(briefly(t), "biling", 0), `group "biling" does not exist; the cluster has "billing"`)
		wantError(t, c.AwaitReading(ctx, "billing", -1), "give at least 1")
	})
}

func TestFaultsOnFetchDoNotHoldUpTheWaitForReading(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.DelayRequests(zktest.Requests{API: "Fetch", Times: zktest.UntilCleared}, time.Hour))
		slowMember(t, c, "billing")
		check(t, c.AwaitReading(briefly(t), "billing", 1))
	})
}

// soleMember joins a group by hand, and gives itself an assignment.
func soleMember(ctx context.Context, t *testing.T, c *zktest.Cluster, protocolType string, metadata, assignment []byte) {
	client := c.Client(t, "")
	join := &kmsg.JoinGroupRequest{Group: "billing", SessionTimeoutMillis: 60_000, RebalanceTimeoutMillis: 60_000, ProtocolType: protocolType,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "own", Metadata: metadata}}}
	joined, err := join.RequestWith(ctx, client)
	check(t, err)
	join.MemberID = joined.MemberID
	joined, err = join.RequestWith(ctx, client)
	check(t, err)
	_, err = (&kmsg.SyncGroupRequest{Group: "billing", Generation: joined.Generation, MemberID: joined.MemberID, ProtocolType: &protocolType, Protocol: joined.Protocol,
		GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: joined.MemberID, MemberAssignment: assignment}}}).RequestWith(ctx, client)
	check(t, err)
}

func TestPartitionWithoutAnOwnerIsNotRead(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		subscription := kmsg.ConsumerMemberMetadata{Topics: []string{"orders"}}
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0}}}}
		soleMember(ctx, t, c, "consumer", subscription.AppendTo(nil), assignment.AppendTo(nil))
		wantError(t, c.AwaitReading(briefly(t), "billing", 1), "no member has been given orders-1")
	})
}

func TestWaitForReadingRefusesOtherKindsOfGroups(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		soleMember(ctx, t, c, "connect", nil, []byte("tasks"))
		began := time.Now()
		wantError(t, c.AwaitReading(ctx, "billing", 1), `has the protocol type "connect"`)
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("refused after %v", waited)
		}
	})
}

// The connection stands for an earlier owner with the same client id.
func TestOnlyFetchesSinceTheRebalanceCount(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		conn, err := wire.Dial(ctx, c.Bootstrap()[0], wire.DialOptions{ClientID: "kgo", Dialer: c.DialKafka})
		check(t, err)
		fetch := func() {
			_, err := conn.Request(ctx, consumerFetch("orders", 2))
			check(t, err)
		}
		fetch()
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0, 1}}}}
		soleMember(ctx, t, c, "consumer", nil, assignment.AppendTo(nil))
		wantError(t, c.AwaitReading(briefly(t), "billing", 1), "has not fetched orders-0, orders-1")
		fetch()
		check(t, c.AwaitReading(briefly(t), "billing", 1))
		conn.Close()
		synctest.Wait()
		wantError(t, c.AwaitReading(briefly(t), "billing", 1), "has not fetched orders-0, orders-1")
	})
}

// The other group's member fetches from the old leader and then from the new one.
func TestOneReaderAtTwoLeadersCountsOnce(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		slowMember(t, c, "shipping", kgo.FetchMaxWait(100*time.Millisecond))
		check(t, c.AwaitReading(ctx, "shipping", 1))
		assignment := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: "orders", Partitions: []int32{0}}}}
		soleMember(ctx, t, c, "consumer", nil, assignment.AppendTo(nil))
		time.Sleep(time.Second)
		check(t, c.MoveLeader(ctx, "orders", 0, c.Leader("orders", 0)%3+1))
		wantError(t, c.AwaitReading(briefly(t), "billing", 1), `has not fetched orders-0, or a member of "shipping"`)
	})
}
