package zktest_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// kindAndUnkind runs test without and with Unkind. It returns the code of a request that is not
// retried: none in the first run, and want in the second.
func kindAndUnkind(t *testing.T, want kafka.ErrorCode, test func(context.Context, *testing.T, *zktest.Cluster) int16, options ...zktest.Option) {
	run := func(name string, want kafka.ErrorCode, more ...zktest.Option) {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				if got := kafka.ErrorCode(test(ctx, t, c)); got != want {
					t.Errorf("got %s, want %s", got.String(), want.String())
				}
			}, append(more, options...)...)
		})
	}
	run("kind", kafka.NoError)
	run("unkind", want, zktest.Unkind())
}

// askOnce sends a request to one broker, which keeps franz-go from retrying it.
func askOnce[R kmsg.Response](ctx context.Context, t *testing.T, client *kgo.Client, id kafka.BrokerID, req kmsg.Request) R {
	t.Helper()
	resp, err := client.Broker(int(id)).Request(ctx, req)
	check(t, err)
	return resp.(R)
}

func TestUnkindRefusesTheNextTransaction(t *testing.T) {
	for _, brokers := range []int{1, 3} {
		t.Run(fmt.Sprint(brokers), func(t *testing.T) {
			kindAndUnkind(t, apierror.ConcurrentTransactions, func(ctx context.Context, t *testing.T, c *zktest.Cluster) int16 {
				producer := transactional(t, c, "id")
				for i, end := range []kgo.TransactionEndTry{kgo.TryCommit, kgo.TryAbort, kgo.TryCommit} {
					begin(ctx, t, producer, fmt.Sprint(i))
					check(t, producer.EndTransaction(ctx, end))
				}
				id, epoch, err := producer.ProducerID(ctx)
				check(t, err)
				resp := askOnce[*kmsg.AddOffsetsToTxnResponse](ctx, t, producer, c.Leader(kafka.TransactionTopic, statePartition),
					&kmsg.AddOffsetsToTxnRequest{TransactionalID: "id", ProducerID: id, ProducerEpoch: epoch, Group: "g"})
				mustRead(ctx, t, c, "0", "2")
				return resp.ErrorCode
			}, zktest.Release("3.9"), zktest.Brokers(brokers), zktest.Topic("t", 3, brokers))
		})
	}
}

func TestUnkindCoordinatorsTakeTimeToLoad(t *testing.T) {
	// failOver kills the coordinator of the key "id", and returns the next one a moment after it has taken over.
	failOver := func(ctx context.Context, t *testing.T, c *zktest.Cluster, topic string) kafka.BrokerID {
		old := c.Leader(topic, statePartition)
		check(t, c.Kill(ctx, old))
		next, err := c.AwaitLeader(ctx, topic, statePartition, old)
		check(t, err)
		time.Sleep(100 * time.Millisecond) // of virtual time
		return next
	}
	options := []zktest.Option{zktest.Release("3.9"), zktest.Topic("t", 3, 3)}
	t.Run("transactions", func(t *testing.T) {
		kindAndUnkind(t, kafka.CoordinatorLoadInProgress, func(ctx context.Context, t *testing.T, c *zktest.Cluster) int16 {
			producer := transactional(t, c, "id")
			begin(ctx, t, producer, "paid")
			resp := askOnce[*kmsg.DescribeTransactionsResponse](ctx, t, producer, failOver(ctx, t, c, kafka.TransactionTopic),
				&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"id"}})
			check(t, producer.EndTransaction(ctx, kgo.TryCommit))
			mustRead(ctx, t, c, "paid")
			return resp.TransactionStates[0].ErrorCode
		}, options...)
	})
	t.Run("groups", func(t *testing.T) {
		kindAndUnkind(t, kafka.CoordinatorLoadInProgress, func(ctx context.Context, t *testing.T, c *zktest.Cluster) int16 {
			client := c.Client(t, "")
			var offsets kadm.Offsets
			offsets.AddOffset("t", 0, 7, -1)
			check(t, kadm.NewClient(client).CommitAllOffsets(ctx, "id", offsets))
			next := failOver(ctx, t, c, kafka.OffsetsTopic)
			fetch := func() kmsg.OffsetFetchResponseGroup {
				req := &kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Group: "id", MemberEpoch: -1}}}
				return askOnce[*kmsg.OffsetFetchResponse](ctx, t, client, next, req).Groups[0]
			}
			first := fetch()
			time.Sleep(time.Second)
			if got := fetch(); len(got.Topics) != 1 || got.Topics[0].Partitions[0].Offset != 7 {
				t.Errorf("after loading: %+v", got)
			}
			return first.ErrorCode
		}, options...)
	})
}

func TestUnkindHasNoProducerIDsAtFirst(t *testing.T) {
	for release, want := range map[string]kafka.ErrorCode{"3.5": kafka.NoError, "3.6": kafka.CoordinatorLoadInProgress} {
		t.Run(release, func(t *testing.T) {
			kindAndUnkind(t, want, func(ctx context.Context, t *testing.T, c *zktest.Cluster) int16 {
				client, req := c.Client(t, ""), kmsg.NewPtrInitProducerIDRequest()
				first := askOnce[*kmsg.InitProducerIDResponse](ctx, t, client, 1, req)
				if second := askOnce[*kmsg.InitProducerIDResponse](ctx, t, client, 1, req); second.ErrorCode != 0 || second.ProducerID < 0 {
					t.Errorf("the second answer: %+v", second)
				}
				return first.ErrorCode
			}, zktest.Release(release))
		})
	}
}

// The controller has time for the first topics while the broker creates the others.
func TestUnkindNeverDescribesATopicThatItJustCreated(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		req := &kmsg.MetadataRequest{AllowAutoTopicCreation: true}
		for i := range 100 {
			req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: new(fmt.Sprint("new-", i))})
		}
		client, refused := c.Client(t, ""), 0
		for _, row := range askOnce[*kmsg.MetadataResponse](ctx, t, client, 1, req).Topics {
			if kafka.ErrorCode(row.ErrorCode) == kafka.LeaderNotAvailable && len(row.Partitions) == 0 {
				refused++
			}
		}
		if refused != len(req.Topics) {
			t.Errorf("%d of %d topics got LEADER_NOT_AVAILABLE", refused, len(req.Topics))
		}
		check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "new-0"}).FirstErr())
	}, zktest.Unkind())
}

func TestUnkindWithSecure(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		resp := askOnce[*kmsg.InitProducerIDResponse](ctx, t, c.Client(t, "admin"), 1, kmsg.NewPtrInitProducerIDRequest())
		if got := kafka.ErrorCode(resp.ErrorCode); got != kafka.CoordinatorLoadInProgress {
			t.Errorf("the first InitProducerId: %s", got.String())
		}
	}, zktest.Unkind(), zktest.Secure(), zktest.Release("3.9"))
}
