package zktest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

var readCommitted = kgo.FetchIsolationLevel(kgo.ReadCommitted())

// billing is a group that reads orders, and commits only when the test says so. Records go to partition 1.
type billing struct {
	*zktest.Cluster
	t        *testing.T
	ctx      context.Context
	protocol kgo.Opt
}

func (b billing) join(options ...kgo.Opt) *kgo.Client {
	return joinBilling(b.t, b.Cluster, "biller", append(options, b.protocol)...)
}

func (b billing) write(topic string, options ...kgo.Opt) {
	producer := b.Client(b.t, "", append(options, kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
	check(b.t, producer.ProduceSync(b.ctx, &kgo.Record{Topic: topic, Partition: 1}).FirstErr())
}

// begin writes an order in a transaction, and returns the function that ends it.
func (b billing) begin() (end func(kgo.TransactionEndTry)) {
	producer := b.Client(b.t, "", kgo.TransactionalID("shop"), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	check(b.t, producer.BeginTransaction())
	check(b.t, producer.ProduceSync(b.ctx, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
	return func(how kgo.TransactionEndTry) { check(b.t, producer.EndTransaction(b.ctx, how)) }
}

// work lets a member commit the records of one poll.
func (b billing) work(member *kgo.Client) {
	b.t.Helper()
	var records []*kgo.Record
	for len(records) == 0 && b.ctx.Err() == nil { // a poll may have only an error
		records = member.PollFetches(b.ctx).Records()
	}
	check(b.t, member.CommitRecords(b.ctx, records...))
}

func (b billing) isDone() {
	b.t.Helper()
	check(b.t, b.AwaitCommitted(briefly(b.t), "billing", "orders"))
}

func (b billing) waits(why string) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.ctx, 3*time.Second)
	defer cancel()
	wantError(b.t, b.AwaitCommitted(ctx, "billing", "orders"), why)
}

var committedCases = map[string]func(billing){
	"an empty partition": func(b billing) {
		b.waits(`group "billing" does not exist`)
		member := b.join()
		b.isDone()
		b.write("orders")
		b.waits("orders-1 has a record at offset 0, and the group has no commit there; with auto.offset.reset=latest")
		b.work(member)
		b.isDone()
		b.write("orders")
		b.waits("orders-1 has a record at offset 1, and the group has committed 1; the program may be slow")
	},
	"an open transaction and its marker": func(b billing) {
		member := b.join(readCommitted)
		end := b.begin()
		b.waits("orders-1 has a record of an open transaction at offset 0")
		end(kgo.TryCommit)
		b.waits("orders-1 has a record at offset 0")
		b.work(member)
		b.isDone()
		b.write("orders")
		b.waits("orders-1 has a record at offset 2, and the group has committed 1")
	},
	"an aborted tail that is skipped": func(b billing) {
		member := b.join(readCommitted)
		for range 60 { // more than one read takes
			b.begin()(kgo.TryAbort)
		}
		b.isDone()
		member.Close()
		b.isDone()
		b.write("orders")
		b.waits("orders-1 has a record at offset 120")
	},
	"an aborted tail that is read": func(b billing) {
		member := b.join()
		b.Client(b.t, "", readCommitted, kgo.ClientID("biller"), kgo.ConsumeTopics("orders"))
		b.begin()(kgo.TryAbort)
		b.waits("orders-1 has an aborted record at offset 0")
		b.work(member)
		b.isDone()
	},
	"a group that has left": func(b billing) {
		member := b.join()
		b.write("orders")
		b.work(member)
		member.Close()
		b.isDone()
		b.write("orders")
		b.waits("orders-1 has a record at offset 1, and the group has committed 1; the group has no members")
	},
	"several members": func(b billing) {
		members := []*kgo.Client{b.join(), b.join()}
		check(b.t, b.AwaitReading(b.ctx, "billing", 2))
		producer := b.Client(b.t, "", kgo.RecordPartitioner(kgo.ManualPartitioner()))
		check(b.t, producer.ProduceSync(b.ctx, &kgo.Record{Topic: "orders"}, &kgo.Record{Topic: "orders", Partition: 1}).FirstErr())
		b.waits("orders-0 (one of 2 partitions) has a record at offset 0")
		b.work(members[0])
		b.waits("has a record at offset 0")
		b.work(members[1])
		b.isDone()
	},
	"a reset": func(b billing) {
		member := b.join()
		b.write("orders")
		b.work(member)
		b.isDone()
		member.Close()
		check(b.t, b.Reset(b.ctx))
		b.write("orders")
		b.waits(`group "billing" does not exist`)
		member = b.join()
		b.waits("orders-1 has a record at offset 0, and the group has no commit there")
		b.work(member)
		b.isDone()
	},
	"another topic of the group": func(b billing) {
		check(b.t, b.CreateTopic(b.ctx, "refunds", 2, 3))
		member := b.Client(b.t, "", b.protocol, kgo.ConsumerGroup("billing"), kgo.ConsumeRegex(), kgo.ConsumeTopics("orders|refunds"), kgo.DisableAutoCommit())
		b.write("refunds")
		b.waits("refunds-1 has a record at offset 0")
		b.work(member)
		b.isDone()
		member.Close()
		b.write("refunds")
		b.waits("refunds-1 has a record at offset 1")
	},
	"a topic that the group has not found": func(b billing) {
		b.join()
		wantError(b.t, b.AwaitCommitted(briefly(b.t), "billing", "refunds"), `topic "refunds" does not exist`)
		check(b.t, b.CreateTopic(b.ctx, "refunds", 2, 3))
		b.write("refunds")
		b.isDone()
		wantError(b.t, b.AwaitCommitted(briefly(b.t), "billing", "refunds"), "no member subscribes to the topic")
	},
	"a record that is not replicated": func(b billing) {
		b.join()
		b.isDone()
		check(b.t, b.Pause(b.ctx, b.Leader("orders", 1)%3+1))
		b.write("orders", kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
		b.waits("orders-1 has not replicated its record at offset 0")
	},
	"a deleted record": func(b billing) {
		member := b.join()
		b.write("orders")
		records := member.PollFetches(b.ctx).Records()
		_, err := kadm.NewClient(b.Client(b.t, "")).DeleteRecords(b.ctx, kadm.OffsetsFromRecords(*records[0]))
		check(b.t, err)
		b.waits("orders-1 no longer has the record at offset 0")
		check(b.t, member.CommitRecords(b.ctx, records...))
		b.isDone()
	},
	"the death of a leader and of the coordinator": func(b billing) {
		member := b.join()
		b.write("orders")
		b.work(member)
		b.write("orders")
		coordinator, err := b.Coordinator(b.ctx, "billing")
		check(b.t, err)
		check(b.t, b.Kill(b.ctx, coordinator))
		check(b.t, b.Kill(b.ctx, b.Leader("orders", 1)))
		b.waits("orders-1 has a record at offset 1, and the group has committed 1")
		b.work(member)
		b.isDone()
	},
}

func TestAwaitCommitted(t *testing.T) {
	for protocol, option := range map[string]kgo.Opt{"classic": kgo.Balancers(kgo.RangeBalancer()), "consumer protocol": kgo.ServerSideBalancer()} {
		for name, play := range committedCases {
			t.Run(protocol+", "+name, func(t *testing.T) {
				withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) { play(billing{c, t, ctx, option}) })
			})
		}
	}
}

func TestAwaitCommittedWithAssignedPartitions(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		b := billing{Cluster: c, t: t, ctx: ctx}
		b.write("orders")
		consumer := c.Client(t, "", kgo.ConsumeTopics("orders"))
		check(t, kadm.NewClient(consumer).CommitAllOffsets(ctx, "billing", kadm.OffsetsFromFetches(consumer.PollFetches(ctx))))
		b.isDone()
		b.begin()(kgo.TryAbort)
		b.waits("orders-1 has an aborted record at offset 1")
		consumer.Close()
		c.Client(t, "", readCommitted, kgo.ConsumeTopics("orders"))
		b.isDone()
	})
}

func TestAwaitCommittedWaitsForARebalance(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for _, member := range []string{"a", "b"} { // the first never gives up a partition
			_, err := firstHeartbeat(member, "orders").RequestWith(ctx, c.Client(t, ""))
			check(t, err)
		}
		b := billing{Cluster: c, t: t, ctx: ctx}
		b.waits("it is Reconciling with 2 members")
		b.write("orders")
		b.waits("orders-1 has a record at offset 0, and the group has no commit there; the group is rebalancing")
	})
}

func TestAwaitCommittedNamesAPartitionWithoutALeader(t *testing.T) {
	withConsumerProtocol(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		joinBilling(t, c, "biller")
		check(t, c.CreateTopic(ctx, "refunds", 1, 1))
		check(t, c.Kill(ctx, c.Leader("refunds", 0)))
		err := c.AwaitCommitted(t.Context(), "billing", "refunds")
		wantError(t, err, `waited 1m30s for group "billing" to commit all of refunds; refunds-0 can get no leader; start broker`)
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v is no timeout", err)
		}
	})
}
