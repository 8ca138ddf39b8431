package zktest_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// After a takeover or a restart, a client's next request can repair what the recovery forgot.
// So in these tests no client speaks afterwards: only the clock moves.

// write appends a record of size bytes to a partition of topic t, without waiting for followers.
func write(ctx context.Context, t *testing.T, c *zktest.Cluster, partition int32, size int) {
	t.Helper()
	client := c.Client(t, "", kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	check(t, client.ProduceSync(ctx, &kgo.Record{Topic: "t", Partition: partition, Value: make([]byte, size)}).FirstErr())
}

func inISR(c *zktest.Cluster, partition int32, id kafka.BrokerID) bool {
	p, _ := c.Partition("t", partition)
	return slices.Contains(p.ISR, id)
}

// brokerFault takes broker 3 out of the ISR of a partition that broker 2 leads.
type brokerFault struct {
	name             string
	begin, end       func(*zktest.Cluster, context.Context, kafka.BrokerID) error
	earliest, latest time.Duration // when it leaves the ISR
	down             bool
}

var brokerFaults = []brokerFault{
	{"Kill", (*zktest.Cluster).Kill, (*zktest.Cluster).Restart, 0, time.Second, true},
	{"Crash", (*zktest.Cluster).Crash, (*zktest.Cluster).Restart, 4 * time.Second, 10 * time.Second, true},
	{"Pause", (*zktest.Cluster).Pause, (*zktest.Cluster).Resume, 29 * time.Second, 50 * time.Second, false},
	{"Slow", func(c *zktest.Cluster, ctx context.Context, id kafka.BrokerID) error { return c.Slow(ctx, id, 1) },
		(*zktest.Cluster).Resume, 29 * time.Second, 50 * time.Second, false},
	{"Cut", func(c *zktest.Cluster, ctx context.Context, id kafka.BrokerID) error { return c.Cut(ctx, id, 2) },
		(*zktest.Cluster).Mend, 29 * time.Second, 50 * time.Second, false},
	{"FailLogDir", func(c *zktest.Cluster, ctx context.Context, id kafka.BrokerID) error { return c.FailLogDir(ctx, id) },
		(*zktest.Cluster).Bounce, 0, time.Second, false},
}

type interruption struct {
	name    string
	do      func(context.Context, *testing.T, *zktest.Cluster)
	hastens bool // it takes broker 3 out of the ISR by itself
}

// Broker 1 is the controller.
var interruptions = []interruption{
	{name: "none", do: func(context.Context, *testing.T, *zktest.Cluster) {}},
	{name: "takeover", do: func(_ context.Context, _ *testing.T, c *zktest.Cluster) { c.ExpireController() }},
	{name: "controller expires", do: func(_ context.Context, _ *testing.T, c *zktest.Cluster) {
		c.ZooKeeper.Expire(c.ZooKeeper.SessionOf("/controller"))
	}},
	{name: "controller restarts", do: func(ctx context.Context, t *testing.T, c *zktest.Cluster) { check(t, c.Bounce(ctx, 1)) }},
	{name: "disconnect", do: func(_ context.Context, _ *testing.T, c *zktest.Cluster) { c.ZooKeeper.DisconnectAll() }},
	{name: "ZooKeeper hangs", do: func(_ context.Context, _ *testing.T, c *zktest.Cluster) {
		c.ZooKeeper.Pause()
		time.Sleep(2 * time.Second)
		c.ZooKeeper.Resume()
	}},
	{name: "own session expires", hastens: true, do: func(_ context.Context, _ *testing.T, c *zktest.Cluster) { c.ExpireBroker(3) }},
}

// Whatever interrupts it, a fault has its effect neither early nor never, and lasts until it is undone.
func TestFaultsOutlastInterruptions(t *testing.T) {
	t.Parallel()
	for i, f := range brokerFaults {
		for j, in := range interruptions {
			for k, release := range []string{"2.6", "3.9"} {
				if (i+j+2*k)%4 != 0 && !testenv.Full() {
					continue
				}
				t.Run(f.name+"/"+in.name+"/"+release, func(t *testing.T) {
					inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
						outlasts(ctx, t, c, f, in)
					}, zktest.Release(release), zktest.Topic("t", 3, 3))
				})
			}
		}
	}
}

func outlasts(ctx context.Context, t *testing.T, c *zktest.Cluster, f brokerFault, in interruption) {
	p, begun := ledBy(t, c, 2), time.Now()
	check(t, f.begin(c, ctx, 3))
	for range 2 { // a slow follower may still get the first
		write(ctx, t, c, p, 1000)
		time.Sleep(100 * time.Millisecond)
	}
	in.do(ctx, t, c)
	for range 70 {
		time.Sleep(time.Second)
		since, stays := time.Since(begun), inISR(c, p, 3)
		if stays && since > f.latest || !stays && since < f.earliest && !in.hastens {
			t.Fatalf("after %v broker 3 is in the ISR: %t; it should leave between %v and %v", since, stays, f.earliest, f.latest)
		}
	}
	if c.Registered(3) == f.down || !inISR(c, p, 1) || !inISR(c, p, 2) || !c.ZooKeeper.Exists("/controller") {
		t.Fatalf("after the silence:\n%s", c.ZooKeeper.Dump("/"))
	}
	check(t, f.end(c, ctx, 3))
	if time.Sleep(10 * time.Second); !inISR(c, p, 3) {
		t.Error("broker 3 has not returned to the ISR")
	}
}

// The cut is from the role, so it also holds for the next controller, even if that is the broker itself.
func TestCutFromTheControllerOutlastsTakeovers(t *testing.T) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		first := c.ControllerEpoch()
		check(t, c.Cut(ctx, 3, 1000))
		for id := kafka.BrokerID(1); id <= 2; id++ {
			check(t, c.Kill(ctx, id))
			time.Sleep(40 * time.Second) // beyond the request timeout
			if got := status(ctx, t, c, 3).ControllerEpoch; got != first || c.ControllerEpoch() == first {
				t.Errorf("without broker %d: broker 3 knows the controller epoch %d of %d, want %d", id, got, c.ControllerEpoch(), first)
			}
		}
		check(t, c.Mend(ctx, 3))
		time.Sleep(time.Second)
		if got := status(ctx, t, c, 3).ControllerEpoch; got != c.ControllerEpoch() {
			t.Errorf("after Mend broker 3 knows the controller epoch %d of %d", got, c.ControllerEpoch())
		}
	}, zktest.Topic("t", 3, 3))
}

func TestRestartEndsTheFaultsOfABroker(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		p := ledBy(t, c, 2)
		for _, f := range brokerFaults {
			if !f.down {
				check(t, f.begin(c, ctx, 3))
			}
		}
		check(t, c.Cut(ctx, 3, 1000))
		write(ctx, t, c, p, 1000)
		check(t, c.Bounce(ctx, 3))
		if time.Sleep(10 * time.Second); !inISR(c, p, 3) {
			t.Error("broker 3 has not returned to the ISR")
		}
	}, zktest.Topic("t", 3, 3))
}

// The next cluster on a directory inherits the session of a crashed broker, which must not keep that broker out.
func TestCrashedBrokerInTheDataDir(t *testing.T) {
	options := []zktest.Option{zktest.InMemory(), zktest.DataDir(t.TempDir()), zktest.Topic("t", 3, 3)}
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, options...)
		old := c.ZooKeeper.SessionOf("/brokers/ids/3")
		check(t, c.Crash(t.Context(), 3))
		check(t, c.Close())
		c = zktest.StartCluster(t, options...)
		time.Sleep(20 * time.Second)
		if now := c.ZooKeeper.SessionOf("/brokers/ids/3"); now == 0 || now == old {
			t.Errorf("broker 3 is registered by the session 0x%x, before by 0x%x", now, old)
		}
		for p := range int32(3) {
			if state, _ := c.Partition("t", p); len(state.ISR) != 3 {
				t.Errorf("partition %d: %+v", p, state)
			}
		}
	})
}

// A session survives Close with a DataDir. If its client never returns, it gets one whole timeout.
func TestTimeoutsResumeOnTheNextZooKeeper(t *testing.T) {
	for name, manual := range map[string]bool{"own clock": false, "ManualClock": true} {
		t.Run(name, func(t *testing.T) {
			options := []zktest.Option{zktest.InMemory(), zktest.DataDir(t.TempDir())}
			if manual {
				options = append(options, zktest.ManualClock())
			}
			synctest.Test(t, func(t *testing.T) {
				z := zktest.StartZooKeeper(t, options...)
				pass := func(d time.Duration) {
					if manual {
						z.Advance(d)
					} else {
						time.Sleep(d)
					}
				}
				conn, _ := connect(t, z, 10*time.Second, z.DialTimeout)
				create(t, conn, "/ephemeral", "", zk.FlagEphemeral)
				_, err := conn.CreateTTL("/ttl", nil, zk.FlagTTL, zk.WorldACL(zk.PermAll), 90*time.Second)
				check(t, err)
				pass(2 * time.Second)
				z.Pause() // it does not outlive the server
				check(t, z.Close())
				z = zktest.StartZooKeeper(t, options...)
				for _, step := range []struct {
					pass time.Duration
					want []string
				}{
					{9900 * time.Millisecond, []string{"/ephemeral", "/ttl"}},
					{300 * time.Millisecond, []string{"/ttl"}},
					{time.Minute, []string{"/ttl"}},
					{time.Minute, nil}, // TTL nodes are swept once a minute
				} {
					pass(step.pass)
					if got := z.Paths("/"); !slices.Equal(got, step.want) {
						t.Errorf("after another %v: %v, want %v", step.pass, got, step.want)
					}
				}
			})
		})
	}
}
