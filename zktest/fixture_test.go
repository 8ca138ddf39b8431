package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestFirstGroupAndTransactionAfterAKill(t *testing.T) {
	for name, options := range map[string][]zktest.Option{
		"fixture": {zktest.Fixture()},
		"plain":   nil,
		"racks":   {zktest.Racks("a", "b", "c"), zktest.Release("3.9")},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				if exists := c.Leader(kafka.OffsetsTopic, 0) != kafka.NoLeader; exists != (name == "fixture") {
					t.Errorf("the offsets topic exists before its first use: %v", exists)
				}
				check(t, c.Kill(ctx, c.Leader("one", 0)))
				producer := admin(t, c, kgo.TransactionalID("tx"))
				check(t, producer.BeginTransaction())
				check(t, produceOne(ctx, producer))
				check(t, producer.EndTransaction(ctx, kgo.TryCommit))
				consumer := admin(t, c, kgo.ConsumeTopics("one"), kgo.ConsumerGroup("billing"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
				check(t, consumer.PollFetches(ctx).Err())

				// The broker that was down has its replicas too, so the next fault finds all three.
				check(t, c.Heal(ctx))
				check(t, c.AwaitISR(ctx, kafka.OffsetsTopic, 0, 1, 2, 3))
				check(t, c.AwaitISR(ctx, kafka.TransactionTopic, 0, 1, 2, 3))
			}, append(options, zktest.Topic("one", 1, 3))...)
		})
	}
}

func TestFixtureEndsWaits(t *testing.T) {
	inBubble(t, time.Hour, func(hour context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.Kill(hour, 2))
		for name, wait := range map[string]func(context.Context) error{
			"AwaitLeader": func(ctx context.Context) error { _, err := c.AwaitLeader(ctx, "one", 0, 2); return err },
			"AwaitISR":    func(ctx context.Context) error { return c.AwaitISR(ctx, "later", 0, 1) },
			"AwaitGroup":  func(ctx context.Context) error { return c.AwaitGroup(ctx, "billing", 1) },
			"AwaitCommit": func(ctx context.Context) error { return c.AwaitCommit(ctx, "billing", "one", 0, 1) },
			"Await":       func(ctx context.Context) error { return c.Await(ctx, func() bool { return false }) },
		} {
			began := time.Now()
			ctx, cancel := context.WithCancel(t.Context())
			backstop := time.AfterFunc(time.Minute, cancel) // a deadline would replace the limit
			if err := wait(ctx); !errors.Is(err, context.DeadlineExceeded) || time.Since(began) != 30*time.Second {
				t.Errorf("%s ended after %v: %v", name, time.Since(began), err)
			}
			backstop.Stop()
			cancel()
			if err := wait(ctx); !errors.Is(err, context.Canceled) || strings.Contains(err.Error(), "30s") {
				t.Errorf("%s with a canceled context: %v", name, err)
			}
		}
		ctx, cancel := context.WithTimeout(t.Context(), 45*time.Second)
		defer cancel()
		_, err := c.AwaitLeader(ctx, "one", 0)
		wantError(t, err, "waited 45s for one-0 to have a leader; it has no leader and ISR [2]")
	}, zktest.Fixture(), zktest.Topic("one", 1, 1))
}

func TestTimesOfARequestFault(t *testing.T) {
	for name, tc := range map[string]struct {
		options         []zktest.Option
		times, failures int
	}{
		"fixture":       {[]zktest.Option{zktest.Fixture()}, 0, 1},
		"until cleared": {[]zktest.Option{zktest.Fixture()}, zktest.UntilCleared, 3},
		"plain":         {nil, 0, 3},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				check(t, c.FailRequests(zktest.Requests{API: "Produce", Times: tc.times}, "INVALID_RECORD"))
				client, failures := admin(t, c, kgo.DisableIdempotentWrite()), 0
				for range 3 {
					if errors.Is(produceOne(ctx, client), kerr.InvalidRecord) {
						failures++
					}
				}
				c.ClearRequestFaults()
				if err := produceOne(ctx, client); err != nil || failures != tc.failures {
					t.Errorf("%d requests failed, want %d; after the fault: %v", failures, tc.failures, err)
				}
			}, append(tc.options, zktest.Topic("one", 1, 3))...)
		})
	}
}

func TestMinISROfBrokersAndTopics(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]zktest.Option{
		"broker": {zktest.Set("min.insync.replicas", "3"), zktest.Unkind(), zktest.Topic("one", 1, 3)},
		"secure": {zktest.Set("min.insync.replicas", "3"), zktest.Secure(), zktest.Fixture(), zktest.Topic("one", 1, 3)},
		"topic":  {zktest.Fixture(), zktest.TopicWith("one", 1, 3, map[string]string{"min.insync.replicas": "3"})},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				check(t, produceOne(ctx, admin(t, c)))
				check(t, c.Stop(ctx, 3))
				if err := produceOne(ctx, admin(t, c, kgo.DisableIdempotentWrite(), kgo.RecordRetries(2))); !errors.Is(err, kerr.NotEnoughReplicas) {
					t.Errorf("with two of three replicas: %v", err)
				}
			}, options...)
		})
	}
}

// From Kafka 3.7 on, the number of replicas caps the minimum. That number includes those that a reassignment is adding.
func TestMinISRCountsAReplicaThatIsBeingAdded(t *testing.T) {
	t.Parallel()
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := admin(t, c, kgo.DisableIdempotentWrite(), kgo.RecordRetries(2))
		check(t, produceOne(ctx, client))

		leader := c.Leader("one", 0)
		added := leader%3 + 1
		check(t, c.Kill(ctx, added))
		conn, _ := connect(t, c.ZooKeeper, time.Minute, c.ZooKeeper.DialTimeout) // only the znode takes a dead broker
		plan := []zkpaths.Reassignment{{Partition: kafka.TopicPartition{Topic: "one"}, Replicas: []kafka.BrokerID{leader, added}}}
		_, err := conn.Create(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(plan), 0, zk.WorldACL(zk.PermAll))
		check(t, err)
		synctest.Wait() // until the leader knows the new replica

		if err := produceOne(ctx, client); !errors.Is(err, kerr.NotEnoughReplicas) {
			t.Errorf("with one of two replicas: %v", err)
		}
	}, zktest.Release("3.9"), zktest.TopicWith("one", 1, 1, map[string]string{"min.insync.replicas": "2"}))
}

// warningLog keeps what a cluster writes to a test's log.
type warningLog struct {
	testing.TB
	lines []string
}

func (w *warningLog) Log(args ...any) { w.lines = append(w.lines, fmt.Sprint(args...)) }

func TestSetNeverDoesNothingSilently(t *testing.T) {
	log := &warningLog{TB: t}
	zktest.StartCluster(log, zktest.InMemory(), zktest.Set("broker.rack", "a"), zktest.Set("zkc.log.level", "debug"), zktest.Set("num.partitions", "2"))
	if want := "zktest: warning: 2 keys are not used here and have no effect: broker.rack zkc.log.level"; !slices.Equal(log.lines, []string{want}) {
		t.Errorf("the log has %q", log.lines)
	}
	for _, tc := range [][3]string{
		{"authorizer.class.name", "kafka.security.authorizer.AclAuthorizer", "add the option Secure"},
		{"listener.name.plaintext.ssl.client.auth", "required", "add the option Secure"},
		{"inter.broker.protocol.version", "3.9", "newer than the emulated release"},
		{"zkc.unkind", "yes", "neither true nor false"},
	} {
		_, err := zktest.NewCluster(t.Context(), zktest.Set(tc[0], tc[1]))
		wantError(t, err, tc[2])
	}
}

func TestBrokerKeepsItsAddressInMemory(t *testing.T) {
	for _, op := range []string{"kill", "stop", "crash", "refuse"} {
		t.Run(op, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				own := c.Bootstrap()[0]
				_, err := c.Fault(ctx, zktest.FaultRequest{Broker: 1, Op: op})
				check(t, err)
				_, err = c.AddBroker(ctx, "")
				check(t, err)
				check(t, c.Heal(ctx))
				if all := c.Bootstrap(); all[0] != own || all[3] == own || !c.Registered(1) {
					t.Errorf("broker 1 had %s; the brokers have %v", own, all)
				}
			})
		})
	}
}

func TestFixtureInABubbleNeedsInMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, err := zktest.NewCluster(t.Context(), zktest.Fixture())
		wantError(t, err, "add the option InMemory")
	})
}

// A test that waits for no timer passes on sockets, so only Fixture may refuse it. Here a bad address ends the
// start, which would hang if it ever waited for one.
func TestPlainClusterInABubbleOnlyWarns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, hook := logtest.NewNullLogger()
		_, err := zktest.NewCluster(t.Context(), zktest.Log(log), zktest.Address("127.0.0.1:99999"))
		wantError(t, err, "99999")
		if e := hook.LastEntry(); e == nil || !strings.Contains(e.Message, "add the option InMemory") {
			t.Errorf("the last warning is %v", e)
		}
	})
}

func TestFixtureRefusesTopicsThatItWouldNotCreateAsGiven(t *testing.T) {
	for want, topic := range map[string]zktest.Option{
		"65537 replicas each; give fewer":          zktest.Topic("one", 1, 1<<16+1),
		"Set offsets.topic.num.partitions":         zktest.Topic(kafka.OffsetsTopic, 7, 1),
		"Set transaction.state.log.num.partitions": zktest.Topic(kafka.TransactionTopic, 7, 1),
	} {
		c, err := zktest.NewCluster(t.Context(), zktest.Fixture(), zktest.InMemory(), topic)
		if err == nil {
			check(t, c.Close())
		}
		wantError(t, err, want)
	}
}
