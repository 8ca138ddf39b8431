package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func status(ctx context.Context, t *testing.T, c *zktest.Cluster, id kafka.BrokerID) *brokers.Snapshot {
	t.Helper()
	s, err := c.Fault(ctx, zktest.FaultRequest{Broker: id, Op: "status"})
	check(t, err)
	return s
}

// logBytes returns the size of all logs of a broker.
func logBytes(ctx context.Context, t *testing.T, c *zktest.Cluster, id kafka.BrokerID) (sum int64) {
	t.Helper()
	for _, p := range status(ctx, t, c, id).Partitions {
		sum += p.Log.Size
	}
	return sum
}

func TestBootstrapServers(t *testing.T) {
	inBubble(t, time.Minute, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
		var want []string
		for _, b := range metadata(t, c, c.Controller()).Brokers {
			want = append(want, fmt.Sprint(b.Host, ":", b.Port))
		}
		if got := c.BootstrapServers(); len(want) != 3 || got != strings.Join(want, ",") {
			t.Errorf("%s, want %v", got, want)
		}
	})
}

func TestClusterErrors(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for want, err := range map[kafka.ErrorCode]error{
			kafka.TopicAlreadyExists:       c.CreateTopic(ctx, "t", 1, 1),
			kafka.InvalidReplicationFactor: c.CreateTopic(ctx, "wide", 1, 4),
		} {
			if !errors.Is(err, want) {
				t.Errorf("got %v, want %v", err, want)
			}
		}
		for want, r := range map[string]zktest.FaultRequest{
			"broker 9":         {Broker: 9, Op: "status"},
			"unknown op":       {Broker: 1, Op: "explode"},
			"the broker is up": {Broker: 1, Op: "start"},
		} {
			if _, err := c.Fault(ctx, r); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		for _, step := range []func(context.Context) error{c.PrepareMigration, c.FailOverKRaft, c.RollBack} {
			if err := step(ctx); !strings.Contains(fmt.Sprint(err), "KRaftMigration") {
				t.Errorf("a step of a migration without the option: %v", err)
			}
		}
		short, cancel := context.WithTimeout(ctx, 10*time.Millisecond)
		defer cancel()
		_, excepted := c.AwaitLeader(short, "t", 0, 1, 2, 3)
		_, missing := c.AwaitLeader(short, "missing", 0)
		for _, err := range []error{excepted, missing, c.Await(short, func() bool { return false })} {
			if !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("a wait in vain ends with %v", err)
			}
		}
	}, zktest.Topic("t", 1, 1))
}

func TestMissingAndDamagedZnodes(t *testing.T) {
	inBubble(t, time.Minute, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
		conn, _ := connect(t, c.ZooKeeper, longSession, c.ZooKeeper.DialTimeout)
		for _, path := range []string{"/brokers/topics/t/partitions/0/state", "/controller_epoch"} {
			_, err := conn.Set(path, []byte("damaged"), -1)
			check(t, err)
		}
		for partition := range int32(2) {
			if _, ok := c.Partition("t", partition); ok || c.Leader("t", partition) != -1 {
				t.Errorf("partition %d is found, or has the leader %d", partition, c.Leader("t", partition))
			}
		}
		damaged := c.ControllerEpoch()
		check(t, conn.Delete("/controller_epoch", -1))
		if missing := c.ControllerEpoch(); damaged != 0 || missing != 0 {
			t.Errorf("controller epochs %d and %d", damaged, missing)
		}
	}, zktest.Topic("t", 1, 1))
}

func TestKillAndCrashAreInEffectAtOnce(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for i, address := range c.Bootstrap() { // broker 1 is the controller
			id := kafka.BrokerID(i + 1)
			for n, stop := range []func(context.Context, kafka.BrokerID) error{c.Kill, c.Crash} {
				staysRegistered := n == 1
				check(t, stop(ctx, id))
				if c.Registered(id) != staysRegistered {
					t.Errorf("broker %d is registered: %t", id, !staysRegistered)
				}
				if _, err := c.DialKafka(ctx, "tcp", address); err == nil {
					t.Errorf("the port of broker %d is open", id)
				}
				if s := c.ZooKeeper.SessionOf("/controller"); s == 0 || s == c.ZooKeeper.SessionOf(fmt.Sprint("/brokers/ids/", id)) {
					t.Errorf("the controller's role has not moved away from broker %d", id)
				}
				begun := time.Now()
				if c.ExpireBroker(id) != staysRegistered {
					t.Errorf("ExpireBroker finds broker %d: %t", id, !staysRegistered)
				}
				check(t, c.Restart(ctx, id))
				if took := time.Since(begun); took > time.Second || !c.Registered(id) {
					t.Errorf("Restart took %v, and broker %d is registered: %t", took, id, c.Registered(id))
				}
			}
		}
	})
}

func TestKillWorksWhileZooKeeperHangs(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		c.ZooKeeper.Pause()
		check(t, c.Kill(ctx, 2))
		c.ZooKeeper.Resume()
		if time.Sleep(10 * time.Second); c.Registered(2) {
			t.Error("broker 2 is still registered")
		}
	}, zktest.Brokers(2))
}

func TestRestartGivesUpAfter20Seconds(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, c.Crash(ctx, 2))
		begun := time.Now()
		err := c.Restart(ctx, 2)
		if took := time.Since(begun); err == nil || took < 20*time.Second || took > 21*time.Second {
			t.Errorf("Restart returned %v after %v", err, took)
		}
	}, zktest.Brokers(2), zktest.ManualClock())
}

func TestSlowLimitsAllFetchersTogether(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		const rate, seconds, record = 1000, 20, 1000
		check(t, c.Slow(ctx, 3, rate))
		one, two := ledBy(t, c, 1), ledBy(t, c, 2)
		for range seconds { // each leader alone gets as much as the limit
			write(ctx, t, c, one, record)
			write(ctx, t, c, two, record)
			time.Sleep(time.Second)
		}
		if got := logBytes(ctx, t, c, 3); got < rate*seconds/2 || got > rate*seconds*3/2 {
			t.Errorf("broker 3 has fetched %d bytes in %d s", got, seconds)
		}
		check(t, c.Resume(ctx, 3))
		time.Sleep(time.Second)
		if got, want := logBytes(ctx, t, c, 3), logBytes(ctx, t, c, 1); got != want {
			t.Errorf("after Resume broker 3 has %d bytes of %d", got, want)
		}
	}, zktest.Topic("t", 3, 3))
}

// Each broker leads one partition with one record, so the sizes of the logs show who could fetch.
func TestCutBlocksBothDirectionsAndMendUndoesAll(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, errors.Join(c.Cut(ctx, 3, 1), c.Cut(ctx, 3, 2)))
		for p := range int32(3) {
			write(ctx, t, c, p, 1000)
		}
		mustHave := func(want [3]int64) {
			t.Helper()
			time.Sleep(5 * time.Second)
			var got [3]int64
			for i := range got {
				got[i] = logBytes(ctx, t, c, kafka.BrokerID(i+1)) / 1000
			}
			if got != want {
				t.Errorf("the brokers have %v records, want %v", got, want)
			}
		}
		mustHave([3]int64{2, 2, 1})
		check(t, c.Mend(ctx, 3))
		mustHave([3]int64{3, 3, 3})
	}, zktest.Topic("t", 3, 3))
}

func TestFailLogDirOfSomeOrAllPartitions(t *testing.T) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		conn, _ := connect(t, c.ZooKeeper, longSession, c.ZooKeeper.DialTimeout)
		_, _, notified, err := conn.ChildrenW("/log_dir_event_notification")
		check(t, err)
		mustBeInISRs := func(want [3]bool) {
			t.Helper()
			time.Sleep(10 * time.Second)
			if got := [3]bool{inISR(c, 0, 3), inISR(c, 1, 3), inISR(c, 2, 3)}; got != want {
				t.Errorf("broker 3 is in the ISRs %v, want %v", got, want)
			}
		}
		check(t, c.FailLogDir(ctx, 3, kafka.TopicPartition{Topic: "t", Partition: 1}))
		mustBeInISRs([3]bool{true, false, true})
		if len(notified) == 0 || (<-notified).Type != zk.EventNodeChildrenChanged {
			t.Error("the controller was not notified through ZooKeeper")
		}
		check(t, c.FailLogDir(ctx, 3))
		mustBeInISRs([3]bool{})
		check(t, errors.Join(c.Kill(ctx, 3), c.Restart(ctx, 3)))
		mustBeInISRs([3]bool{true, true, true})
	}, zktest.Topic("t", 3, 3))
}

func TestSkewShowsInLogAppendTime(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.ConsumeTopics("t"))
		_, err := kadm.NewClient(client).CreateTopic(ctx, 1, 1, map[string]*string{"message.timestamp.type": new("LogAppendTime")}, "t")
		check(t, err)
		mustBeAhead := func(want time.Duration) {
			t.Helper()
			check(t, produceTo(ctx, client))
			now := time.Now()
			records := client.PollFetches(ctx).Records()
			if len(records) != 1 {
				t.Fatalf("%d records", len(records))
			}
			if got := records[0].Timestamp.Sub(now).Round(time.Minute); got != want {
				t.Errorf("the broker's clock is %v ahead, want %v", got, want)
			}
		}
		for _, skew := range []time.Duration{time.Hour, -time.Hour, 0, 2 * time.Hour} {
			check(t, c.Skew(ctx, 1, skew))
			mustBeAhead(skew)
		}
		check(t, c.Bounce(ctx, 1))
		mustBeAhead(2 * time.Hour)
	}, zktest.Brokers(1))
}

func TestExpiryOfTheControllersBroker(t *testing.T) {
	for name, expire := range map[string]func(*testing.T, *zktest.Cluster, int64){
		"ExpireBroker moves the role first": func(t *testing.T, c *zktest.Cluster, _ int64) {
			epoch := c.ControllerEpoch()
			if !c.ExpireBroker(1) || c.ControllerEpoch() != epoch+1 {
				t.Errorf("the controller epoch went from %d to %d", epoch, c.ControllerEpoch())
			}
		},
		"Expire hits both": func(t *testing.T, c *zktest.Cluster, session int64) { c.ZooKeeper.Expire(session) },
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Minute, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
				session, epoch := c.ZooKeeper.SessionOf("/controller"), c.ControllerEpoch()
				expire(t, c, session)
				time.Sleep(5 * time.Second)
				synctest.Wait()
				if now := c.ZooKeeper.SessionOf("/brokers/ids/1"); now == 0 || now == session || c.ControllerEpoch() != epoch+1 {
					t.Errorf("broker 1 has the session 0x%x after 0x%x, and the epoch is %d after %d", now, session, c.ControllerEpoch(), epoch)
				}
			})
		})
	}
}
