package brokernode

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The coordinator and the leader are in different processes, so verifications and markers go over
// the wire.
func TestTransactionsOverTheWire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := overTheWire(t, nodetest.Version(t, "3.9"), 2, func(p *BrokerOptions) {
			p.Settings = brokerport.Settings{"transaction.state.log.num.partitions": "2", "transaction.state.log.replication.factor": "1",
				"transaction.state.log.min.isr": "1", "transaction.max.timeout.ms": "600000"}
			p.KeepRecords()
		})
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		check := func(err error) {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
		}
		admin, leader := kadm.NewClient(w.client()), w.leader(ctx)
		found := admin.FindTxnCoordinators(ctx, "a", "b")
		for ; found.Error() != nil; found = admin.FindTxnCoordinators(ctx, "a", "b") {
			check(ctx.Err())
			time.Sleep(time.Second)
		}
		id := "a"
		if found[id].NodeID == int32(leader) {
			id = "b"
		}
		if _, _, err := w.client(kgo.TransactionalID(id), kgo.TransactionTimeout(11*time.Minute)).ProducerID(ctx); err == nil {
			t.Error("transaction.max.timeout.ms has no effect")
		}
		producer := w.client(kgo.TransactionalID(id), kgo.DefaultProduceTopic("t"))
		check(producer.BeginTransaction())
		check(producer.ProduceSync(ctx, kgo.StringRecord("aborted")).FirstErr())
		check(producer.EndTransaction(ctx, kgo.TryAbort))
		check(producer.BeginTransaction())
		check(producer.ProduceSync(ctx, kgo.StringRecord("committed")).FirstErr())

		w.fault(ctx, brokers.FaultRequest{Broker: leader, Op: "cut", Peer: new(kafka.BrokerID(found[id].NodeID))})
		check(producer.EndTransaction(ctx, kgo.TryCommit))
		time.Sleep(time.Minute)
		if d, err := admin.DescribeTransactions(ctx, id); err != nil || d[id].State != "PrepareCommit" {
			t.Errorf("behind the cut: %+v, %v", d, err)
		}
		w.fault(ctx, brokers.FaultRequest{Broker: leader, Op: "mend"})
		records := w.client(kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted())).PollFetches(ctx).Records()
		if !slices.EqualFunc(records, []string{"committed"}, func(r *kgo.Record, want string) bool { return string(r.Value) == want }) {
			t.Errorf("read %v", records)
		}
	})
}

// Java producers announce a group's offsets before they look for its coordinator, which is what has
// the offsets topic created.
func TestOffsetsAreAnnouncedBeforeTheirTopicExists(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := overTheWire(t, nodetest.Version(t, "3.9"), 1, func(p *BrokerOptions) {
			p.Settings = brokerport.Settings{"offsets.topic.num.partitions": "2"}.ForBrokers(1)
			p.KeepRecords()
		})
		client := w.client(kgo.TransactionalID("id"))
		id, epoch, err := client.ProducerID(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		must((&kmsg.AddOffsetsToTxnRequest{TransactionalID: "id", ProducerID: id, ProducerEpoch: epoch, Group: "g"}).RequestWith(t.Context(), client))
		topics := must(kadm.NewClient(client).DescribeTransactions(t.Context(), "id"))["id"].Topics
		if !topics.Lookup(kafka.OffsetsTopic, kafka.GroupPartition("g", 2)) {
			t.Errorf("the transaction has %v", topics)
		}
	})
}

// Nothing behind an open transaction is compacted, so full memory must not keep it from ending.
func TestATransactionEndsWhenMemoryIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := overTheWire(t, nodetest.Version(t, "3.9"), 1, func(p *BrokerOptions) {
			p.Settings = brokerport.Settings{"log.cleanup.policy": "compact"}.ForBrokers(1)
			p.KeepRecords()
			p.Broker.Logs.MemoryBytes = 1 << 20
		})
		client := w.client(kgo.TransactionalID("id"), kgo.DefaultProduceTopic("t"), kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.RecordRetries(1))
		_, _, err := client.ProducerID(t.Context())
		if err = errors.Join(err, client.BeginTransaction()); err != nil {
			t.Fatal(err)
		}
		for i := 0; err == nil; i++ {
			if err = client.ProduceSync(t.Context(), kgo.KeySliceRecord([]byte{byte(i)}, make([]byte, 600<<10))).FirstErr(); i > 100 {
				t.Fatal("memory does not fill up")
			}
		}
		time.Sleep(2 * time.Minute)
		if d := must(kadm.NewClient(client).DescribeTransactions(t.Context(), "id"))["id"]; d.State != "CompleteAbort" {
			t.Errorf("after %v: %+v", err, d)
		}
	})
}
