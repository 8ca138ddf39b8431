package zktest_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestLeaderWithoutZooKeeperDoesNotLearnThatItWasReplaced(t *testing.T) {
	onEachLeader(t, func(s *lossScene) {
		shop, safe := s.producer("shop", kgo.LeaderAck()), s.producer("safe", kgo.AllISRAcks())
		s.send(shop, 1)
		s.send(safe, 1)
		check(s.t, s.CutZooKeeper(s.ctx, s.leader))
		if now := s.Leader("t", 0); now == s.leader || now == kafka.NoLeader {
			s.t.Fatalf("broker %d leads", now)
		}
		s.send(shop, 3)
		s.wantLost("2-4 acks=1 shop")

		saved := make(chan error, 1)
		safe.Produce(s.ctx, &kgo.Record{Topic: "t"}, func(_ *kgo.Record, err error) { saved <- err })
		time.Sleep(20 * time.Second)
		for _, p := range status(s.ctx, s.t, s.Cluster, s.leader).Partitions {
			if p.Partition.Topic == "t" && (p.Role != "leader" || len(p.ISR) != 3) {
				s.t.Errorf("after the lag time, the old leader is %s with the ISR %v", p.Role, p.ISR)
			}
		}
		check(s.t, s.Mend(s.ctx, s.leader))
		if p, _ := s.Partition("t", 0); len(p.ISR) != 3 {
			s.t.Errorf("the ISR is %v after mend", p.ISR)
		}
		check(s.t, <-saved)
		s.wantLost("2-4 acks=1 shop")
		s.wantRecords(3)
		wantTimeline(s.t, s.Cluster, fmt.Sprintf(`broker %d cut off from ZooKeeper.*t-0: leader %[1]d -> .*`+
			`t-0: broker %[1]d still acts as leader, but cannot store the ISR \[%[1]d\].*broker %[1]d reconnected.*`+
			`t-0: broker %[1]d has learned that it was replaced, and truncated its log from offset 6 to 2`, s.leader))
	})
}

func TestEachWayToEndACutFromZooKeeper(t *testing.T) {
	t.Parallel()
	for _, ops := range []string{"mend", "clear", "heal", "reset", "restart", "bounce", "kill start", "crash start", "stop start", "cut-zookeeper mend"} {
		t.Run(ops, func(t *testing.T) {
			onEachLeader(t, func(s *lossScene) {
				check(s.t, s.CutZooKeeper(s.ctx, s.leader))
				time.Sleep(time.Minute)
				s.wantDown(s.leader)
				for op := range strings.FieldsSeq(ops) {
					switch op {
					case "heal":
						check(s.t, s.Heal(s.ctx))
					case "reset":
						check(s.t, s.Reset(s.ctx))
					default:
						_, err := s.Fault(s.ctx, zktest.FaultRequest{Op: op, Broker: s.leader})
						check(s.t, err)
					}
				}
				s.wantDown()
				active, err := s.Faults(s.ctx)
				if p, _ := s.Partition("t", 0); err != nil || len(active) > 0 || len(p.ISR) != 3 {
					s.t.Errorf("the faults are %v, the ISR is %v; error %v", active, p.ISR, err)
				}
			})
		})
	}
}

func TestCutFromZooKeeperRefusesWhatWouldWaitForIt(t *testing.T) {
	onEachLeader(t, func(s *lossScene) {
		check(s.t, s.CutZooKeeper(s.ctx, s.leader))
		wantError(s.t, s.DeleteTopic(s.ctx, "t"), fmt.Sprintf("would wait for broker %d", s.leader))
		_, err := s.Fault(s.ctx, zktest.FaultRequest{Op: "expire-session", Broker: s.leader})
		wantError(s.t, err, "mend it first")
		_, err = s.Fault(s.ctx, zktest.FaultRequest{Op: "mend", Broker: s.leader, Peer: &s.follower})
		check(s.t, err)
		s.wantDown(s.leader)
		check(s.t, s.Kill(s.ctx, s.follower))
		wantError(s.t, s.CutZooKeeper(s.ctx, s.follower), "the broker is down")
	})
}

func TestOnlyBrokerLosesNothingWithoutZooKeeper(t *testing.T) {
	inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		s := &lossScene{Cluster: c, ctx: ctx, t: t}
		shop := s.producer("shop", kgo.LeaderAck())
		s.send(shop, 1)
		check(t, c.CutZooKeeper(ctx, 1))
		s.send(shop, 1)
		_, err := c.LostRecords(ctx)
		wantError(t, err, "t-0 can get no leader; heal the cluster")
		check(t, c.Mend(ctx, 1))
		if id, err := c.ActiveController(ctx); id != 1 {
			t.Errorf("the controller is %d; error %v", id, err)
		}
		s.wantLost()
		s.wantRecords(2)
	}, zktest.Fixture(), zktest.Brokers(1), zktest.Topic("t", 1, 1))
}

func TestRefusedAlterPartitionIsLoggedOnce(t *testing.T) {
	log, hook := logtest.NewNullLogger()
	log.SetLevel(logrus.WarnLevel)
	inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		s := &lossScene{Cluster: c, ctx: ctx, t: t}
		shop := s.producer("shop", kgo.LeaderAck())
		s.send(shop, 1)
		check(t, c.CutZooKeeper(ctx, c.Leader("t", 0)))
		s.send(shop, 1)
		time.Sleep(75 * time.Second)
		count := map[string]int{}
		for _, entry := range hook.AllEntries() {
			count[entry.Message]++
		}
		if count["AlterPartition was refused as a whole and is sent again"] != 1 || len(hook.AllEntries()) > 10 {
			t.Errorf("the warnings are %v", count)
		}
	}, zktest.Fixture(), zktest.Log(log), zktest.Topic("t", 1, 3))
}

// An old release looks for the controller in ZooKeeper.
func TestBrokerWithoutZooKeeperStops(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		check(s.t, s.CutZooKeeper(s.ctx, s.leader))
		check(s.t, s.Stop(briefly(s.t), s.leader))
	})
}
