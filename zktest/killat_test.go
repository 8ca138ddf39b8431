package zktest_test

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// onEachLeader runs a test with a leader that is the controller, and with one that is not. The topic t has three replicas.
func onEachLeader(t *testing.T, test func(*lossScene)) {
	for _, release := range []string{"2.4", "3.9"} {
		for _, leader := range []kafka.BrokerID{1, 2} {
			t.Run(fmt.Sprint(release, " leader ", leader), func(t *testing.T) {
				inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
					check(t, c.MoveLeader(ctx, "t", 0, leader))
					s := &lossScene{Cluster: c, ctx: ctx, t: t}
					s.findRoles()
					test(s)
				}, zktest.Fixture(), zktest.Release(release), zktest.Topic("t", 1, 3))
			})
		}
	}
}

// wantDown does not wait.
func (s *lossScene) wantDown(want ...kafka.BrokerID) {
	s.t.Helper()
	for _, id := range []kafka.BrokerID{1, 2, 3} {
		if s.Registered(id) == slices.Contains(want, id) {
			s.t.Errorf("broker %d is registered: %v; want %v down", id, s.Registered(id), want)
		}
	}
}

func TestKillAtLosesExactlyThatRequest(t *testing.T) {
	t.Parallel()
	onEachLeader(t, func(s *lossScene) {
		check(s.t, s.KillAt(zktest.Requests{API: "Produce", Skip: 2}))
		s.send(s.producer("shop", kgo.LeaderAck()), 5)
		s.wantLost("2-2 acks=1 shop")
		s.wantRecords(4)
		s.wantDown(s.leader)
		wantTimeline(s.t, s.Cluster, fmt.Sprintf(`the next Produce request kills its broker.*broker %d: a fault kills the broker at its first Produce request.*`+
			`broker %[1]d killed.*t-0: leader %[1]d -> .*1 acknowledged record lost`, s.leader))
		check(s.t, s.Heal(s.ctx))
		s.wantLost("2-2 acks=1 shop")
	})
}

// The producer has its answer while the broker is still alive.
func TestEachCallWaitsForADeathThatIsUnderWay(t *testing.T) {
	t.Parallel()
	for name, call := range map[string]func(*lossScene){
		"losses": func(s *lossScene) { s.wantLost("0-0 acks=1 shop") },
		"leader": func(s *lossScene) {
			if s.Leader("t", 0) == s.leader {
				s.t.Error("the old leader is named")
			}
		},
		"faults": func(s *lossScene) {
			if active, _ := s.Faults(s.ctx); len(active) != 1 || active[0].Op != "kill" {
				s.t.Errorf("the faults are %v", active)
			}
		},
		"start": func(s *lossScene) { check(s.t, s.Start(s.ctx, s.leader)) },
		"heal": func(s *lossScene) {
			check(s.t, s.Heal(s.ctx))
			time.Sleep(time.Second)
			s.wantDown()
		},
		"reset": func(s *lossScene) {
			check(s.t, s.Reset(s.ctx))
			time.Sleep(time.Second)
			s.wantDown()
		},
		"close": func(s *lossScene) { check(s.t, s.Close()) },
	} {
		t.Run(name, func(t *testing.T) {
			onEachLeader(t, func(s *lossScene) {
				check(s.t, s.KillAt(zktest.Requests{API: "Produce"}))
				s.send(s.producer("shop", kgo.LeaderAck()), 1)
				call(s)
			})
		})
	}
}

func TestKillAtCostsAnIdempotentProducerNothing(t *testing.T) {
	onEachLeader(t, func(s *lossScene) {
		check(s.t, s.KillAt(zktest.Requests{API: "Produce", Skip: 2, Times: 2}))
		s.send(s.producer("shop", kgo.AllISRAcks()), 5)
		s.wantLost()
		s.wantRecords(5)
		mustHaveHits(s.t, s.Cluster, "Produce", 2)
		if p, _ := s.Partition("t", 0); len(p.ISR) != 1 {
			s.t.Errorf("the ISR is %v after two deaths", p.ISR)
		}
	})
}

func TestKillAtSparesTheWritesOfOtherProducers(t *testing.T) {
	onEachLeader(t, func(s *lossScene) {
		_, err := s.Fault(s.ctx, zktest.FaultRequest{Op: "slow", Broker: s.follower, DelayMS: 500})
		check(s.t, err)
		check(s.t, s.KillAt(zktest.Requests{API: "Produce", Skip: 20}))
		var producers sync.WaitGroup
		for range 4 {
			client := s.producer("shop", kgo.LeaderAck())
			producers.Go(func() {
				for range 10 {
					if err := client.ProduceSync(s.ctx, &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
						s.t.Error(err)
					}
				}
			})
		}
		producers.Wait()
		s.wantRecords(39)
	})
}

func TestKillAtDoesNotWaitForEverForAPausedFollower(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		check(s.t, s.KillAt(zktest.Requests{API: "Produce", Skip: 1}))
		s.send(s.producer("shop", kgo.LeaderAck()), 2)
		s.wantLost("2-3 acks=1 shop")
	})
}

func TestKillAtIgnoresARequestToTheWrongBroker(t *testing.T) {
	onEachLeader(t, func(s *lossScene) {
		producer := s.producer("shop", kgo.LeaderAck())
		s.send(producer, 1)
		check(s.t, s.MoveLeader(s.ctx, "t", 0, s.follower))
		check(s.t, s.KillAt(zktest.Requests{API: "Produce"}))
		s.send(producer, 1) // first to the old leader
		s.wantDown(s.follower)
		check(s.t, s.Heal(s.ctx))

		var offsets kadm.Offsets
		offsets.AddOffset("t", 0, 1, -1)
		check(s.t, kadm.NewClient(producer).CommitAllOffsets(s.ctx, "billing", offsets))
		coordinator, err := s.Coordinator(s.ctx, "billing")
		check(s.t, err)
		check(s.t, s.KillAt(zktest.Requests{API: "OffsetCommit", Group: "billing"}))
		ask[*kmsg.OffsetCommitResponse](s.t, s.Cluster, s.Bootstrap()[coordinator%3], &kmsg.OffsetCommitRequest{Group: "billing"})
		s.wantDown()
		check(s.t, kadm.NewClient(producer).CommitAllOffsets(s.ctx, "billing", offsets)) // the client tries again
		s.wantDown(coordinator)
	})
}

func TestKillAtIgnoresAConsumersRequestToTheWrongBroker(t *testing.T) {
	t.Parallel()
	fetch := func(rack string) kmsg.Request {
		req := consumerFetch("t", 1)
		req.Rack = rack
		return req
	}
	listOffsets := &kmsg.ListOffsetsRequest{ReplicaID: -1,
		Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "t", Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Timestamp: -1}}}}}
	for name, c := range map[string]struct {
		req       kmsg.Request
		ofGroup   bool
		anyBroker bool
	}{
		"Fetch":             {req: fetch("")},
		"Fetch with a rack": {req: fetch("a"), anyBroker: true},
		"ListOffsets":       {req: listOffsets},
		"OffsetFetch":       {req: &kmsg.OffsetFetchRequest{Group: "billing"}, ofGroup: true},
		"DescribeGroups":    {req: &kmsg.DescribeGroupsRequest{Groups: []string{"billing"}}, ofGroup: true},
	} {
		t.Run(name, func(t *testing.T) {
			onEachLeader(t, func(s *lossScene) {
				right := s.leader
				if c.ofGroup {
					var offsets kadm.Offsets
					offsets.AddOffset("t", 0, 1, -1)
					check(s.t, kadm.NewClient(s.Client(s.t, "")).CommitAllOffsets(s.ctx, "billing", offsets))
					var err error
					right, err = s.Coordinator(s.ctx, "billing")
					check(s.t, err)
				}
				check(s.t, s.KillAt(zktest.Requests{API: kmsg.NameForKey(c.req.Key())}))
				wrong := right%3 + 1
				for _, id := range []kafka.BrokerID{wrong, right} {
					conn, err := wire.Dial(s.ctx, s.Bootstrap()[id-1], wire.DialOptions{ClientID: "shop", Dialer: s.DialKafka})
					check(s.t, err)
					_, _ = conn.Request(s.ctx, c.req) // a broker that dies does not answer
					conn.Close()
				}
				if c.anyBroker {
					s.wantDown(wrong)
				} else {
					s.wantDown(right)
				}
			})
		})
	}
}

func TestKillAtIsRefusedOrWarnsLikeOtherFaults(t *testing.T) {
	onEachLeader(t, func(s *lossScene) {
		wantError(s.t, s.KillAt(zktest.Requests{API: "Produce", Times: zktest.UntilCleared}), "would kill every broker")
		wantError(s.t, s.KillAt(zktest.Requests{API: "Produce", Applied: true}), "applied is for fail-request only")
		wantError(s.t, s.KillAt(zktest.Requests{API: "LeaderAndIsr"}), "comes from the controller")
		check(s.t, s.KillAt(zktest.Requests{API: "Produce", ClientID: "other"}))
		s.send(s.producer("shop", kgo.LeaderAck()), 1)
		if got, want := s.MissedFaults(), `all brokers: the next Produce request of client "other" kills its broker`; !slices.Equal(got, []string{want}) {
			s.t.Errorf("missed %q", got)
		}
		s.send(s.producer("other", kgo.LeaderAck()), 1)
		s.wantDown(s.leader)
	})
}
