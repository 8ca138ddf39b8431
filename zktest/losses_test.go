package zktest_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// lossScene is a cluster whose topic t has one partition on two of three brokers.
type lossScene struct {
	*zktest.Cluster
	ctx                     context.Context
	t                       *testing.T
	leader, follower, spare kafka.BrokerID
}

// onLossScene runs a test with topic ids and without. The topic allows unclean elections, and has further settings in pairs.
func onLossScene(t *testing.T, test func(*lossScene), settings ...string) {
	configs := map[string]string{"unclean.leader.election.enable": "true"}
	for pair := range slices.Chunk(settings, 2) {
		configs[pair[0]] = pair[1]
	}
	for _, release := range []string{"2.3", "3.9"} {
		t.Run(release, func(t *testing.T) {
			inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				s := &lossScene{Cluster: c, ctx: ctx, t: t}
				s.findRoles()
				test(s)
			}, zktest.Fixture(), zktest.Release(release), zktest.Set("offsets.topic.num.partitions", "1"), zktest.TopicWith("t", 1, 2, configs))
		})
	}
}

func (s *lossScene) findRoles() {
	p, _ := s.Partition("t", 0)
	s.leader, s.follower = p.Leader, kafka.Without(p.ISR, []kafka.BrokerID{p.Leader})[0]
	s.spare = 6 - s.leader - s.follower
}

func (s *lossScene) producer(id string, acks kgo.Acks, more ...kgo.Opt) *kgo.Client {
	if acks != kgo.AllISRAcks() {
		more = append(more, kgo.DisableIdempotentWrite())
	}
	return s.Client(s.t, "", append(more, kgo.ClientID(id), kgo.RequiredAcks(acks), kgo.ProducerLinger(0))...)
}

// send produces n batches of one record, all with the same key.
func (s *lossScene) send(client *kgo.Client, n int) {
	s.t.Helper()
	for range n {
		check(s.t, client.ProduceSync(s.ctx, &kgo.Record{Topic: "t", Key: []byte("k"), Value: []byte("v")}).FirstErr())
	}
}

// strand commits offsets 0 and 1, and then stops the follower.
func (s *lossScene) strand() {
	s.send(s.producer("safe", kgo.AllISRAcks()), 2)
	check(s.t, s.Pause(s.ctx, s.follower))
}

func (s *lossScene) wantLost(want ...string) {
	s.t.Helper()
	losses, err := s.LostRecords(s.ctx)
	check(s.t, err)
	if got := describeLosses(losses); !slices.Equal(got, want) {
		s.t.Errorf("lost %q, want %q", got, want)
	}
}

func describeLosses(losses []zktest.Loss) (all []string) {
	for _, l := range losses {
		all = append(all, fmt.Sprintf("%d-%d acks=%d %s", l.FirstOffset, l.LastOffset, l.Acks, l.ClientID))
	}
	return all
}

func TestLossInACleanElection(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		s.send(s.producer("shop", kgo.LeaderAck()), 3)
		s.send(s.producer("careless", kgo.NoAck()), 2)
		time.Sleep(time.Second)
		s.wantLost()
		check(s.t, s.Kill(s.ctx, s.leader))
		p, _ := s.Partition("t", 0)
		got, err := s.LostRecords(s.ctx)
		want := zktest.Loss{Topic: "t", FirstOffset: 2, LastOffset: 4, Records: 3, Acks: 1, ClientID: "shop", Leader: s.follower, LeaderEpoch: p.LeaderEpoch}
		if err != nil || len(got) != 1 || got[0] != want {
			s.t.Errorf("lost %+v, error %v; want %+v", got, err, want)
		}
		wantTimeline(s.t, s.Cluster, fmt.Sprintf(`t-0: leader %d -> %d.*t-0: 3 acknowledged records lost: offsets 2-4 with acks=1 from client "shop" `+
			`\(broker %[2]d was elected in leader epoch %d and lacks them\)`, s.leader, s.follower, p.LeaderEpoch))

		s.send(s.producer("later", kgo.AllISRAcks()), 5) // other records take the offsets
		check(s.t, s.Heal(s.ctx))
		check(s.t, s.MoveLeader(s.ctx, "t", 0, s.leader))
		s.wantLost("2-4 acks=1 shop")
	})
}

func TestLostRecordsComeBack(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		s.send(s.producer("first", kgo.AllISRAcks()), 2)
		check(s.t, s.Kill(s.ctx, s.leader))
		s.wantLost("2-3 acks=-1 first")
		s.send(s.producer("second", kgo.AllISRAcks()), 1)
		check(s.t, s.Kill(s.ctx, s.follower))
		_, err := s.LostRecords(s.ctx)
		wantError(s.t, err, "t-0 can get no leader")
		check(s.t, s.Start(s.ctx, s.leader))
		s.wantLost("2-2 acks=-1 second")
		wantTimeline(s.t, s.Cluster, `2 acknowledged records back: offsets 2-3 with acks=all.*1 acknowledged record lost: offset 2 with`)
	})
}

func TestDeposedLeaderLosesWhatItAcknowledges(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		client := s.producer("shop", kgo.LeaderAck())
		s.send(client, 1)
		check(s.t, s.Cut(s.ctx, s.leader, 1000))
		s.ExpireBroker(s.leader)
		_, err := s.AwaitLeader(s.ctx, "t", 0, s.leader)
		check(s.t, err)
		s.wantLost()
		s.send(client, 50)
		time.Sleep(2 * time.Second)
		if lines := strings.Join(s.Timeline(), "\n"); strings.Count(lines, "a deposed leader took them") != 2 {
			s.t.Errorf("want one event at once and one for the rest:\n%s", lines)
		}
		s.wantLost("1-50 acks=1 shop")
	})
}

func TestRetriedAndTransactionalRecordsAreLostOnce(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		check(s.t, s.LoseAnswers(zktest.Requests{API: "Produce"}))
		s.send(s.producer("retrying", kgo.AllISRAcks()), 2)
		copier := s.producer("copier", kgo.AllISRAcks(), kgo.TransactionalID("x"))
		for range 2 {
			check(s.t, copier.BeginTransaction())
			s.send(copier, 1)
			check(s.t, copier.EndTransaction(s.ctx, kgo.TryCommit))
		}
		check(s.t, s.Kill(s.ctx, s.leader))
		check(s.t, s.Resume(s.ctx, s.follower))                                        // or the coordinator lacks the replicas to complete the last transaction
		s.wantLost("2-3 acks=-1 retrying", "4-4 acks=-1 copier", "6-6 acks=-1 copier") // 5 is a marker
	})
}

func TestDeletedRecordsAreNotLost(t *testing.T) {
	t.Run("on request", func(t *testing.T) {
		onLossScene(t, func(s *lossScene) {
			s.strand()
			client := s.producer("shop", kgo.AllISRAcks())
			s.send(client, 5)
			admin := kadm.NewClient(client)
			admin.SetTimeoutMillis(1) // the follower is not going to delete them
			_, err := admin.DeleteRecords(s.ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 5}}})
			check(s.t, err)
			check(s.t, s.Kill(s.ctx, s.leader))
			s.wantLost("5-6 acks=-1 shop")
		})
	})
	t.Run("by retention", func(t *testing.T) {
		onLossScene(t, func(s *lossScene) {
			check(s.t, s.Kill(s.ctx, s.follower))
			s.send(s.producer("shop", kgo.AllISRAcks()), 5)
			time.Sleep(6 * time.Minute)
			check(s.t, s.Kill(s.ctx, s.leader))
			check(s.t, s.Start(s.ctx, s.follower))
			s.wantLost()
		}, "retention.ms", "1000")
	})
}

// A new replica of a compacted log never sees the leader epochs whose records are all gone.
func TestCompactedRecordsAreNotLost(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		for range 3 {
			client := s.producer("shop", kgo.LeaderAck())
			for range 3 {
				s.send(client, 1)
				time.Sleep(2 * time.Second)
			}
			check(s.t, s.MoveLeader(s.ctx, "t", 0, s.follower))
			s.findRoles()
		}
		time.Sleep(time.Minute)
		check(s.t, s.MoveLeader(s.ctx, "t", 0, s.spare))
		if epochs := status(s.ctx, s.t, s.Cluster, s.spare).Partitions; !slices.ContainsFunc(epochs, func(p brokers.PartitionSnapshot) bool {
			return p.Partition.Topic == "t" && p.Log.Epochs[0][1] > 3
		}) {
			s.t.Error("the new leader has records of the first epoch, so nothing was tested")
		}
		s.wantLost()
	}, "cleanup.policy", "compact", "segment.ms", "1000", "min.cleanable.dirty.ratio", "0.01")
}

func TestLossesOutlastTheirTopic(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		for _, id := range []string{"first", "second"} {
			s.strand()
			s.send(s.producer(id, kgo.LeaderAck()), 1)
			check(s.t, s.Kill(s.ctx, s.leader))
			check(s.t, s.Heal(s.ctx))
			check(s.t, s.DeleteTopic(s.ctx, "t"))
			check(s.t, s.CreateTopic(s.ctx, "t", 1, 2))
			s.findRoles()
		}
		s.wantLost("2-2 acks=1 first", "2-2 acks=1 second")
	})
}
