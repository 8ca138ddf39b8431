package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func transactional(t *testing.T, c *zktest.Cluster, id string, options ...kgo.Opt) *kgo.Client {
	return c.Client(t, "", append(options, kgo.TransactionalID(id), kgo.RecordPartitioner(kgo.ManualPartitioner()))...)
}

// begin opens a transaction and writes value to each of the three partitions of topic t.
func begin(ctx context.Context, t *testing.T, producer *kgo.Client, value string) {
	t.Helper()
	// Otherwise franz-go may retry while others wait for a mutex, and that stops virtual time.
	_, _, err := producer.ProducerID(ctx)
	check(t, err)
	check(t, producer.BeginTransaction())
	for p := range int32(3) {
		check(t, producer.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p, Value: []byte(value)}).FirstErr())
	}
}

// mustRead fails unless read_committed finds just these values, in this order, in each
// partition of t, and no transaction is open there.
func mustRead(ctx context.Context, t *testing.T, c *zktest.Cluster, want ...string) {
	t.Helper()
	client := c.Client(t, "", kgo.ConsumeTopics("t"), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	defer client.Close()
	for p := range int32(3) {
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p, Value: []byte("end")}).FirstErr())
	}
	got, ended := make([][]string, 3), 0
	for ended < len(got) {
		fetches := client.PollFetches(ctx)
		if ctx.Err() != nil {
			t.Fatalf("read_committed is stuck after %q", got)
		}
		for _, r := range fetches.Records() {
			if string(r.Value) == "end" {
				ended++
			} else {
				got[r.Partition] = append(got[r.Partition], string(r.Value))
			}
		}
	}
	for p := range got {
		if !slices.Equal(got[p], want) {
			t.Errorf("partition %d has %q, want %q", p, got[p], want)
		}
	}
}

func TestCommitAndAbort(t *testing.T) {
	for _, tc := range []struct {
		release string
		brokers int
	}{{"3.9", 1}, {"3.9", 2}, {"3.9", 3}, {"2.6", 1}, {"0.11.0", 2}} {
		t.Run(fmt.Sprintf("%s on %d", tc.release, tc.brokers), func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				producer := transactional(t, c, "id")
				for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
					begin(ctx, t, producer, fmt.Sprint(i))
					check(t, producer.EndTransaction(ctx, end))
				}
				mustRead(ctx, t, c, "0", "2")
			}, zktest.Release(tc.release), zktest.Brokers(tc.brokers), zktest.Topic("t", 3, tc.brokers))
		})
	}
}

// onThree runs test on three brokers of Kafka 3.9, each of which leads a partition of topic t.
func onThree(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster)) {
	inBubble(t, 10*time.Minute, test, zktest.Release("3.9"), zktest.Topic("t", 3, 3))
}

// statePartition is where the id "id" is kept.
var statePartition = kafka.GroupPartition("id", 50)

func TestAFencedProducer(t *testing.T) {
	onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		old, next := transactional(t, c, "id"), transactional(t, c, "id")
		begin(ctx, t, old, "old")
		begin(ctx, t, next, "next")
		if err := old.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
			t.Errorf("the old producer's commit: %v", err)
		}
		check(t, next.EndTransaction(ctx, kgo.TryCommit))
		mustRead(ctx, t, c, "next")
	})
}

func TestATransactionThatNobodyEnds(t *testing.T) {
	onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := transactional(t, c, "id", kgo.TransactionTimeout(time.Minute))
		begin(ctx, t, producer, "left")
		began := time.Now()
		check(t, c.Kill(ctx, c.Leader(kafka.TransactionTopic, statePartition))) // the next coordinator has to find it in the log
		mustRead(ctx, t, c)
		if waited := time.Since(began); waited < 55*time.Second || waited > 75*time.Second {
			t.Errorf("readers waited for %v", waited)
		}
		if err := producer.EndTransaction(ctx, kgo.TryCommit); !errors.Is(err, kerr.ProducerFenced) {
			t.Errorf("a late commit: %v", err)
		}
	})
}

// A commit that was acknowledged reaches every partition, whatever happens to its leader.
func TestMarkersOutlastFaults(t *testing.T) {
	type step = func(ctx context.Context, c *zktest.Cluster, coordinator, leader kafka.BrokerID) error
	cut := func(ctx context.Context, c *zktest.Cluster, coordinator, leader kafka.BrokerID) error {
		return c.Cut(ctx, leader, coordinator)
	}
	for name, heal := range map[string]step{
		"the cut ends":         func(ctx context.Context, c *zktest.Cluster, _, id kafka.BrokerID) error { return c.Mend(ctx, id) },
		"the partition moves":  func(ctx context.Context, c *zktest.Cluster, _, id kafka.BrokerID) error { return c.Kill(ctx, id) },
		"the coordinator dies": func(ctx context.Context, c *zktest.Cluster, id, _ kafka.BrokerID) error { return c.Kill(ctx, id) },
	} {
		t.Run(name, func(t *testing.T) {
			onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				producer := transactional(t, c, "id", kgo.TransactionTimeout(10*time.Minute), kgo.RequestTimeoutOverhead(5*time.Minute))
				begin(ctx, t, producer, "paid")
				coordinator := c.Leader(kafka.TransactionTopic, statePartition)
				leader := coordinator%3 + 1
				check(t, cut(ctx, c, coordinator, leader))
				check(t, producer.EndTransaction(ctx, kgo.TryCommit))
				time.Sleep(time.Minute)
				described, err := kadm.NewClient(producer).DescribeTransactions(ctx, "id")
				if d := described["id"]; err != nil || d.State != "PrepareCommit" || !d.Topics.Lookup("t", ledBy(t, c, leader)) {
					t.Fatalf("behind the cut: %+v, %v", d, err)
				}
				check(t, heal(ctx, c, coordinator, leader))
				mustRead(ctx, t, c, "paid")
			})
		})
	}
}

// A new coordinator may have a decision that no other replica has. Markers for it must wait.
func TestAnUncommittedDecisionIsNotActedOn(t *testing.T) {
	onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := transactional(t, c, "id")
		begin(ctx, t, producer, "paid")
		id, epoch, err := producer.ProducerID(ctx)
		check(t, err)
		state, _ := c.Partition(kafka.TransactionTopic, statePartition)
		check(t, c.Pause(ctx, state.ISR[2]))
		go producer.Broker(int(state.Leader)).Request(ctx, &kmsg.EndTxnRequest{TransactionalID: "id", ProducerID: id, ProducerEpoch: epoch, Commit: true})
		time.Sleep(time.Second)
		check(t, c.Kill(ctx, state.Leader))
		time.Sleep(time.Second)
		resp, err := producer.Broker(int(state.ISR[1])).Request(ctx, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"id"}})
		check(t, err)
		if s := resp.(*kmsg.DescribeTransactionsResponse).TransactionStates[0]; kafka.ErrorCode(s.ErrorCode) != kafka.CoordinatorLoadInProgress {
			t.Errorf("while only the leader has the decision: %+v", s)
		}
		check(t, c.Resume(ctx, state.ISR[2]))
		mustRead(ctx, t, c, "paid")
	})
}

// Records and offsets that the coordinator does not expect would never get a marker.
func TestUnannouncedWritesAreRefused(t *testing.T) {
	onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := transactional(t, c, "id")
		id, epoch, err := client.ProducerID(ctx)
		check(t, err)
		produce := func(p int32, name *string, producer int64, epoch int16) string {
			batch, err := commitlog.BatchSpec{ProducerID: producer, ProducerEpoch: epoch, Transactional: true}.Encode(commitlog.Record{Value: []byte("stray")})
			check(t, err)
			resp, err := client.Broker(int(c.Leader("t", p))).Request(ctx, &kmsg.ProduceRequest{TransactionID: name, Acks: -1, TimeoutMillis: 1000,
				Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: p, Records: batch}}}}})
			check(t, err)
			return kafka.ErrorCode(resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0].ErrorCode).String()
		}
		for p := range int32(3) { // the coordinator leads one of them
			got := fmt.Sprintln(produce(p, new("id"), id, epoch), produce(p, new("id"), id, epoch+1), produce(p, new("id"), id+1, epoch), produce(p, nil, id, epoch))
			if got != "TRANSACTION_ABORTABLE INVALID_PRODUCER_EPOCH INVALID_PRODUCER_ID_MAPPING TRANSACTIONAL_ID_AUTHORIZATION_FAILED\n" {
				t.Errorf("partition %d: %s", p, got)
			}
		}
		offsets, err := (&kmsg.TxnOffsetCommitRequest{TransactionalID: "id", Group: "g", ProducerID: id, ProducerEpoch: epoch, Generation: -1,
			Topics: []kmsg.TxnOffsetCommitRequestTopic{{Topic: "t", Partitions: []kmsg.TxnOffsetCommitRequestTopicPartition{{Offset: 1}}}}}).RequestWith(ctx, client)
		check(t, err)
		if code := kafka.ErrorCode(offsets.Topics[0].Partitions[0].ErrorCode); code.String() != "TRANSACTION_ABORTABLE" {
			t.Errorf("offsets: %s", code)
		}
		mustRead(ctx, t, c)

		_, err = kadm.NewClient(client).AlterBrokerConfigs(ctx, []kadm.AlterConfig{{Name: "transaction.partition.verification.enable", Value: new("false")}})
		check(t, err)
		time.Sleep(time.Second)
		if got := produce(0, new("id"), id, epoch); got != "NONE" {
			t.Errorf("without verification: %s", got)
		}
	})
}

func TestADamagedStateTopic(t *testing.T) {
	onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := transactional(t, c, "id")
		begin(ctx, t, producer, "before")
		check(t, producer.EndTransaction(ctx, kgo.TryCommit))
		time.Sleep(time.Second)
		admin := c.Client(t, "", kgo.ClientID("__admin_client"), kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		overwrite := func(value []byte) { // and have it loaded
			key := (&kmsg.TxnMetadataKey{TransactionalID: "id"}).AppendTo(nil)
			check(t, admin.ProduceSync(ctx, &kgo.Record{Topic: kafka.TransactionTopic, Partition: statePartition, Key: key, Value: value}).FirstErr())
			check(t, c.Bounce(ctx, c.Leader(kafka.TransactionTopic, statePartition)))
			time.Sleep(10 * time.Second)
		}
		overwrite([]byte("damaged"))
		if _, _, err := transactional(t, c, "id").ProducerID(ctx); !errors.Is(err, kerr.UnknownServerError) {
			t.Errorf("the damaged id: %v", err)
		}
		overwrite(nil)
		producer = transactional(t, c, "id")
		begin(ctx, t, producer, "after")
		check(t, producer.EndTransaction(ctx, kgo.TryCommit))
		mustRead(ctx, t, c, "before", "after")
	})
}

// Nothing in a transaction waits for a timer, neither here nor in the client.
func TestTransactionsFollowEachOtherAtOnce(t *testing.T) {
	onThree(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		producer := transactional(t, c, "id", kgo.ProducerLinger(0))
		var began time.Time
		for i := range 10 {
			if i == 1 {
				began = time.Now()
			}
			begin(ctx, t, producer, "x")
			check(t, producer.EndTransaction(ctx, kgo.TryCommit))
		}
		if took := time.Since(began); took > 0 {
			t.Errorf("they took %v of virtual time", took)
		}
	})
}
