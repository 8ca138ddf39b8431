package zktest_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// A fault must have the same effect whether or not its broker is the controller.
// The tests of this file aim at broker 1, which is the first controller.

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inBubble runs test on a cluster in virtual time; its context ends after limit.
func inBubble(t *testing.T, limit time.Duration, test func(context.Context, *testing.T, *zktest.Cluster), options ...zktest.Option) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, append(options, zktest.InMemory())...)
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		test(ctx, t, c)
	})
}

// ledBy returns a partition of topic t that the broker leads.
func ledBy(t *testing.T, c *zktest.Cluster, id kafka.BrokerID) int32 {
	t.Helper()
	for p := range int32(3) {
		if c.Leader("t", p) == id {
			return p
		}
	}
	t.Fatalf("broker %d leads nothing", id)
	return -1
}

func TestHandoverWhenAllBrokersDie(t *testing.T) {
	for _, op := range []string{"kill", "crash"} {
		t.Run(op, func(t *testing.T) {
			inBubble(t, 30*time.Second, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				for range 2 {
					for id := kafka.BrokerID(1); id <= 2; id++ {
						check(t, zktest.Inject(ctx, c, id, op))
					}
					check(t, c.Await(ctx, func() bool { return c.Leader("t", 0) == kafka.NoLeader }))
					check(t, c.Restart(ctx, 1))
					check(t, c.Restart(ctx, 2))
					check(t, c.Await(ctx, func() bool { p, _ := c.Partition("t", 0); return len(p.ISR) == 2 }))
				}
			}, zktest.Brokers(2), zktest.Topic("t", 1, 2))
		})
	}
}

func TestHandoverMissesNoShortAbsence(t *testing.T) {
	for _, op := range []string{"bounce", "expire-session"} {
		t.Run(op, func(t *testing.T) {
			inBubble(t, 3*time.Second, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				p := ledBy(t, c, 1)
				_, err := c.Fault(ctx, zktest.FaultRequest{Broker: 1, Op: op})
				check(t, err)
				_, err = c.AwaitLeader(ctx, "t", p, 1)
				check(t, err)
			}, zktest.Topic("t", 3, 3))
		})
	}
}

func TestHandoverAfterACrashNeedsNoClock(t *testing.T) {
	inBubble(t, 3*time.Second, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		p := ledBy(t, c, 1)
		check(t, c.Crash(ctx, 1))
		if !c.ExpireBroker(1) {
			t.Fatal("the crashed broker's session has not outlived it")
		}
		_, err := c.AwaitLeader(ctx, "t", p, 1)
		check(t, err)
	}, zktest.ManualClock(), zktest.Topic("t", 3, 3))
}

// A leader of 3.9 needs the controller to shrink its ISR.
func TestHandoverKeepsTheControllerReachable(t *testing.T) {
	for name, faults := range map[string][]zktest.FaultRequest{
		"cut":    {{Broker: 2, Op: "cut", Peer: new(kafka.BrokerID(1))}},
		"refuse": {{Broker: 1, Op: "refuse"}, {Broker: 1, Op: "pause"}},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				p := ledBy(t, c, 2)
				for _, f := range faults {
					_, err := c.Fault(ctx, f)
					check(t, err)
				}
				client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()[1]), kgo.Dialer(c.DialKafka), kgo.DisableIdempotentWrite(),
					kgo.RecordPartitioner(kgo.ManualPartitioner()))
				check(t, err)
				defer client.Close()
				check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: p}).FirstErr())
				if state, _ := c.Partition("t", p); slices.Contains(state.ISR, 1) {
					t.Errorf("ISR %v", state.ISR)
				}
			}, zktest.Release("3.9"), zktest.Topic("t", 3, 3))
		})
	}
}

// CreateTopic does not wait for what a fault prevents.
func TestCreateTopicUnderFaults(t *testing.T) {
	t.Parallel()
	for _, f := range []zktest.FaultRequest{
		{Op: "kill"}, {Op: "crash"}, {Op: "pause"}, {Op: "hang"}, {Op: "refuse"}, {Op: "fail-log-dir"},
		{Op: "pause", Follower: new(kafka.BrokerID(2))}, {Op: "slow", DelayMS: 60_000},
		{Op: "cut", Peer: new(kafka.BrokerID(2))}, {Op: "cut", Peer: new(kafka.BrokerID(1000))},
		{Op: "answer", Error: "STALE_CONTROLLER_EPOCH"},
	} {
		t.Run(f.Op, func(t *testing.T) {
			inBubble(t, 3*time.Second, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				f.Broker = 1
				_, err := c.Fault(ctx, f)
				check(t, err)
				check(t, c.CreateTopic(ctx, "later", 6, 2))
			}, zktest.Topic("t", 3, 3))
		})
	}
}

// Faults follow each other without a pause; once they are healed the cluster is whole,
// and one of its brokers is the controller.
func TestHandoverUnderOverlappingFaults(t *testing.T) {
	ops := []string{"kill", "crash", "restart", "restart", "bounce", "refuse", "accept", "expire-session"}
	for seed := range sampling.Seeds(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				try := func(id int, op string) { // a broker that is down refuses most of them
					t.Log(op, id, zktest.Inject(ctx, c, kafka.BrokerID(id), op))
				}
				random := rand.New(rand.NewPCG(seed, 0))
				for range 12 {
					try(1+random.IntN(2), ops[random.IntN(len(ops))])
				}
				for id := 1; id <= 2; id++ {
					try(id, "restart")
					try(id, "accept")
				}
				check(t, c.Await(ctx, func() bool {
					p, _ := c.Partition("t", 0)
					return len(p.ISR) == 2 && slices.Equal(nodes(metadata(t, c, c.Controller())), []int32{1, 2})
				}))
			}, zktest.Brokers(2), zktest.Release([]string{"2.6", "3.9"}[seed%2]), zktest.Topic("t", 1, 2))
		})
	}
}
