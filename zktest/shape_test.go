package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// onEachRelease runs a test for each way in which leaders change ISRs, and with credentials. The topic "one" exists.
func onEachRelease(t *testing.T, test func(context.Context, *testing.T, *zktest.Cluster), options ...zktest.Option) {
	for name, option := range map[string]zktest.Option{"2.3": zktest.Release("2.3"), "3.9": zktest.Release("3.9"), "secure": zktest.Secure()} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 5*time.Minute, test, append(slices.Clone(options), option, zktest.Topic("one", 1, 3))...)
		})
	}
}

// admin returns a client that may do everything, also in a secure cluster.
func admin(t *testing.T, c *zktest.Cluster, options ...kgo.Opt) *kgo.Client {
	if c.Password("admin") != "" {
		return c.Client(t, "admin", options...)
	}
	return c.Client(t, "", options...)
}

// views returns each live broker's answer to a request for all metadata.
func views(ctx context.Context, t *testing.T, c *zktest.Cluster) (all []*kmsg.MetadataResponse) {
	t.Helper()
	for _, seed := range admin(t, c).SeedBrokers() {
		resp, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, seed)
		check(t, err)
		all = append(all, resp)
	}
	return all
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want %q", err, text)
	}
}

func TestChangeAddress(t *testing.T) {
	t.Parallel()
	onEachRelease(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client, had := admin(t, c), []string{c.Bootstrap()[0]}
		for round := range 3 {
			check(t, produceOne(ctx, client))
			if round == 1 {
				check(t, c.Kill(ctx, 1))
			}
			address, err := c.ChangeAddress(ctx, 1)
			check(t, err)
			if slices.Contains(had, address) || c.Bootstrap()[0] != address {
				t.Fatalf("the address is %s after %v, and Bootstrap has %v", address, had, c.Bootstrap())
			}
			for _, view := range views(ctx, t, c) {
				if !slices.ContainsFunc(view.Brokers, func(b kmsg.MetadataResponseBroker) bool {
					return b.NodeID == 1 && net.JoinHostPort(b.Host, fmt.Sprint(b.Port)) == address
				}) {
					t.Errorf("%s is not among %+v", address, view.Brokers)
				}
			}
			if conn, err := c.DialKafka(ctx, "tcp", had[round]); err == nil {
				conn.Close()
				t.Errorf("%s is still open", had[round])
			}
			had = append(had, address)
			check(t, c.MoveLeader(ctx, "one", 0, 1))
		}
		mustHold(ctx, t, c, "one", 3)
	})
}

func TestAddedBrokerTakesOver(t *testing.T) {
	t.Parallel()
	onEachRelease(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, produceOne(ctx, admin(t, c)))
		id, err := c.AddBroker(ctx, "")
		check(t, err)
		for _, view := range views(ctx, t, c) {
			if id != 4 || len(view.Brokers) != 4 {
				t.Fatalf("added broker %d, and one lists %+v", id, view.Brokers)
			}
		}
		old := c.Leader("one", 0)
		check(t, c.MoveLeader(ctx, "one", 0, id))
		if p, _ := c.Partition("one", 0); p.Leader != id || len(p.ISR) != 3 || slices.Contains(p.ISR, old) {
			t.Errorf("after the move from %d: %+v", old, p)
		}
		for other := range id - 1 {
			check(t, c.Kill(ctx, other+1))
		}
		if controller, err := c.ActiveController(ctx); controller != id {
			t.Errorf("the controller is %d, %v", controller, err)
		}
		check(t, c.CreateTopic(ctx, "alone", 1, 1))
		mustHold(ctx, t, c, "one", 1)
	})
}

func TestMoveLeaderAndDeleteTopic(t *testing.T) {
	t.Parallel()
	onEachRelease(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for _, to := range []kafka.BrokerID{1, 2, 2, 3} {
			check(t, c.MoveLeader(ctx, "one", 0, to))
			for _, view := range views(ctx, t, c) {
				if p := view.Topics[0].Partitions[0]; p.Leader != int32(to) || len(p.ISR) != 3 {
					t.Errorf("after the move to %d: %+v", to, p)
				}
			}
		}
		check(t, c.Kill(ctx, 1))
		wantError(t, c.MoveLeader(ctx, "one", 0, 2), "while broker 1 is not in its ISR")
		wantError(t, c.DeleteTopic(ctx, "one"), "would wait for broker 1")
		check(t, c.Restart(ctx, 1))
		check(t, c.DeleteTopic(ctx, "one"))
		for _, view := range views(ctx, t, c) {
			if len(view.Topics) > 0 {
				t.Errorf("a broker still knows %+v", view.Topics)
			}
		}
		check(t, c.CreateTopic(ctx, "one", 1, 3))
	})
}

// The controller keeps the marker for a second if a broker does not confirm that it has forgotten the topic.
func TestMarkerIsGoneAfterDeleteTopic(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]zktest.Option{"plain": nil, "fixture": {zktest.Fixture()}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				bystander := c.Leader("one", 0)%3 + 1
				_, err := c.Fault(ctx, zktest.FaultRequest{Broker: bystander, Op: "hang"})
				check(t, err)
				check(t, c.DeleteTopic(ctx, "one"))
				if c.ZooKeeper.Exists("/admin/delete_topics/one") {
					t.Error("the marker is still there")
				}
				check(t, c.CreateTopic(ctx, "one", 1, 3))
			}, append(options, zktest.Topic("one", 1, 1))...)
		})
	}
}

// A topic that was created beside the old marker would be deleted at the next failover.
func TestCreateTopicRefusesWhileTheMarkerStays(t *testing.T) {
	t.Parallel()
	t.Run("linger", func(t *testing.T) {
		inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			check(t, c.DeleteTopic(ctx, "one"))
			wantError(t, c.CreateTopic(ctx, "one", 1, 3), "marked for deletion")
		}, zktest.Topic("one", 1, 3), zktest.Fixture(), zktest.Set("zkc.delete.topic.linger.ms", "2000"))
	})
	t.Run("failed log directory", func(t *testing.T) {
		inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
			check(t, c.FailLogDir(ctx, 2, kafka.TopicPartition{Topic: "one"}))
			check(t, c.DeleteTopic(ctx, "one"))
			wantError(t, c.CreateTopic(ctx, "one", 1, 3), "marked for deletion")
		}, zktest.Topic("one", 1, 3))
	})
}

func TestConsumerReadsFromItsRack(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.MoveLeader(ctx, "one", 0, 1))
		check(t, produceOne(ctx, admin(t, c)))
		from := make(fetchedFrom, 1)
		check(t, admin(t, c, kgo.Rack("b"), kgo.ConsumeTopics("one"), kgo.WithHooks(from)).PollFetches(ctx).Err())
		if id := <-from; id != 2 {
			t.Errorf("the record came from broker %d", id)
		}
		_, err := c.AddBroker(ctx, "x")
		wantError(t, err, `rack "x" does not exist; the cluster has a, b`)
		_, err = c.AddBroker(ctx, "")
		wantError(t, err, "needs a rack")
	}, zktest.Racks("a", "b"), zktest.Unkind(), zktest.Topic("one", 1, 3))
}

// fetchedFrom gets the broker that has served a batch.
type fetchedFrom chan int32

func (f fetchedFrom) OnFetchBatchRead(b kgo.BrokerMetadata, _ string, _ int32, _ kgo.FetchBatchMetrics) {
	f <- b.NodeID
}

func TestFrozenBrokerAnswersNothing(t *testing.T) {
	t.Parallel()
	onEachRelease(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.CreateTopic(ctx, "t", 3, 3))
		check(t, c.MoveLeader(ctx, "one", 0, 1))
		followed := ledBy(t, c, 2)
		patient := []kgo.Opt{kgo.RequestTimeoutOverhead(3 * time.Minute), kgo.DialTimeout(3 * time.Minute), kgo.RecordPartitioner(kgo.ManualPartitioner())}
		connected, fresh, other := admin(t, c, patient...), admin(t, c, patient...), admin(t, c, patient...)
		toOther := &kgo.Record{Topic: "t", Partition: followed}
		check(t, errors.Join(produceOne(ctx, connected), other.ProduceSync(ctx, toOther).FirstErr()))
		check(t, c.Freeze(ctx, 1))
		if id, err := c.ActiveController(ctx); id == 1 || err != nil {
			t.Errorf("the controller is %d, %v", id, err)
		}
		done := make(chan error, 2)
		go func() { done <- produceOne(ctx, connected) }()
		go func() {
			done <- c.Await(ctx, func() bool { // a TLS handshake times out, and is tried again
				_, err := kmsg.NewPtrApiVersionsRequest().RequestWith(ctx, fresh.SeedBrokers()[0])
				return err == nil
			})
		}()
		other.Produce(ctx, &kgo.Record{Topic: "t", Partition: followed}, nil)
		check(t, c.Await(ctx, func() bool { return !inISR(c, followed, 1) }))
		if len(done) > 0 || c.Leader("one", 0) != 1 {
			t.Fatalf("%d requests have ended, and broker %d leads", len(done), c.Leader("one", 0))
		}
		check(t, c.Thaw(ctx, 1))
		check(t, errors.Join(<-done, <-done))
		check(t, c.Await(ctx, func() bool { return inISR(c, followed, 1) }))
		mustHold(ctx, t, c, "one", 2)
	})
}

func TestFrozenBrokerLosesItsRequestsWhenItEnds(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := admin(t, c, kgo.DisableIdempotentWrite(), kgo.RequiredAcks(kgo.NoAck()))
		check(t, produceOne(ctx, client))
		time.Sleep(time.Second)
		check(t, c.Freeze(ctx, 1))
		go produceOne(ctx, client)
		time.Sleep(time.Second)
		client.Close()
		check(t, c.Bounce(ctx, 1))
		mustHold(ctx, t, c, "one", 1)
	}, zktest.Brokers(1), zktest.Topic("one", 1, 1))
}

func TestAwaitGroupAndCommit(t *testing.T) {
	t.Parallel()
	onEachRelease(t, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		soon := func() context.Context {
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			t.Cleanup(cancel)
			return ctx
		}
		_, err := c.Coordinator(ctx, "g")
		wantError(t, err, `group "g" does not exist; no consumer has joined`)
		join := func() *kgo.Client {
			return admin(t, c, kgo.ConsumerGroup("g"), kgo.ConsumeTopics("one"), kgo.DisableAutoCommit())
		}
		consumer := join()
		check(t, c.AwaitGroup(ctx, "g", 0))
		wantError(t, c.AwaitGroup(soon(), "g", 2), "it is Stable with 1 member and 1 partition, and has committed nothing")
		wantError(t, c.AwaitGroup(soon(), "h", 0), `group "h" does not exist; the cluster has "g"`)
		found, err := (&kmsg.FindCoordinatorRequest{CoordinatorKey: "g"}).RequestWith(ctx, consumer)
		check(t, err)
		if id, err := c.Coordinator(ctx, "g"); id != kafka.BrokerID(found.NodeID) || err != nil {
			t.Errorf("the coordinator is %d, %v; the client was told %d", id, err, found.NodeID)
		}
		check(t, produceOne(ctx, consumer))
		check(t, errors.Join(consumer.PollFetches(ctx).Err(), consumer.CommitUncommittedOffsets(ctx)))
		check(t, c.AwaitCommit(ctx, "g", "one", 0, 1))
		err = c.AwaitCommit(soon(), "g", "one", 0, 2)
		if wantError(t, err, "has committed one-0:1"); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%v does not wrap the context's error", err)
		}
		join()
		check(t, c.AwaitGroup(ctx, "g", 2))
	})
}

func TestFaultsAreListedAndHealed(t *testing.T) {
	t.Parallel()
	two := new(kafka.BrokerID(2))
	for _, set := range [][]zktest.FaultRequest{
		{{Op: "kill"}}, {{Op: "crash"}}, {{Op: "stop"}}, {{Op: "hang"}}, {{Op: "pause", Follower: two}}, {{Op: "cut", Peer: two}},
		{{Op: "freeze"}, {Op: "refuse"}},
		{{Op: "pause"}, {Op: "resume", Partitions: []string{"one-0"}}},
		{{Op: "slow", DelayMS: 5, BytesPerSecond: 1, Partitions: []string{"one-0"}}},
		{{Op: "answer", API: "LeaderAndIsr", Error: "KAFKA_STORAGE_ERROR", Times: 9}},
		{{Op: "fail-log-dir", Partitions: []string{"one-0"}}, {Op: "skew", DelayMS: -5}},
	} {
		t.Run(set[0].Op, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				for i := range set {
					set[i].Broker = 1
					_, err := c.Fault(ctx, set[i])
					check(t, err)
				}
				if got, err := c.Faults(ctx); !reflect.DeepEqual(got, set) {
					t.Errorf("got %+v, %v; want %+v", got, err, set)
				}
				check(t, errors.Join(c.Skew(ctx, 3, time.Second), c.Kill(ctx, 3), c.LoseAnswers(zktest.Requests{API: "Produce"})))
				check(t, c.Heal(ctx))
				left, err := c.Faults(ctx)
				if p, _ := c.Partition("one", 0); len(left)+len(c.RequestFaults()) > 0 || err != nil || len(p.ISR) != 3 {
					t.Errorf("left: %+v, %q, %v; the ISR is %v", left, c.RequestFaults(), err, p.ISR)
				}
				check(t, produceOne(ctx, admin(t, c)))
				mustHaveHits(t, c, "Produce", 0)
			}, zktest.Topic("one", 1, 3))
		})
	}
}

func TestUnknownNamesAreRefused(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		_, moved := c.ChangeAddress(ctx, 7)
		for _, err := range []error{moved, c.Freeze(ctx, 7), c.Cut(ctx, 1, 7), c.MoveLeader(ctx, "one", 0, 7)} {
			wantError(t, err, "broker 7 does not exist; the cluster has brokers 1, 2 and 3")
		}
		wantError(t, c.MoveLeader(ctx, "one", 1, 1), "partition one-1 does not exist")
		wantError(t, c.DeleteTopic(ctx, "two"), `topic "two" does not exist`)
		_, err := c.AddBroker(ctx, "a")
		wantError(t, err, "started without racks")
		check(t, c.Close())
		_, err = c.AddBroker(ctx, "")
		wantError(t, err, "the cluster is stopping")
	}, zktest.Topic("one", 1, 3))
	for want, racks := range map[string][]string{"a rack has no name": {}, "4 racks are too many for 3 brokers": {"a", "b", "c", "d"}} {
		_, err := zktest.NewCluster(t.Context(), zktest.Racks(racks...))
		wantError(t, err, want)
	}
}
