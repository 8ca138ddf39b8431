package zktest_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// transact sends n records in a transaction, and calls meanwhile, which may be nil, before it ends that.
func (s *lossScene) transact(client *kgo.Client, n int, end kgo.TransactionEndTry, meanwhile func()) {
	s.t.Helper()
	check(s.t, client.BeginTransaction())
	s.send(client, n)
	if meanwhile != nil {
		meanwhile()
	}
	check(s.t, client.EndTransaction(s.ctx, end))
}

// loseMarker has offsets 0 to 4 replicated, and then elects a follower that lacks the marker of their transaction.
func (s *lossScene) loseMarker(end kgo.TransactionEndTry) *kgo.Client {
	copier := s.producer("copier", kgo.AllISRAcks(), kgo.TransactionalID("x"))
	s.transact(copier, 5, end, func() {
		_, err := s.Fault(s.ctx, zktest.FaultRequest{Op: "pause", Broker: s.follower, Partitions: []string{"t-0"}})
		check(s.t, err)
	})
	s.wantLost() // it waits for the marker
	check(s.t, s.Kill(s.ctx, s.leader))
	check(s.t, s.Heal(s.ctx))
	return copier
}

func (s *lossScene) wantRecords(n int) {
	s.t.Helper()
	records, err := s.Records(s.ctx, "t")
	if err != nil || len(records) != n {
		s.t.Errorf("%d records, error %v; want %d", len(records), err, n)
	}
}

func TestLostRecordsWaitForTheElectionAfterACrash(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		s.send(s.producer("shop", kgo.LeaderAck()), 3)
		check(s.t, s.Crash(s.ctx, s.leader))
		s.wantLost("2-4 acks=1 shop")
	})
}

func TestLostRecordsWaitForALeaderThatHangs(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		s.send(s.producer("shop", kgo.LeaderAck()), 3)
		_, err := s.Fault(s.ctx, zktest.FaultRequest{Op: "hang", Broker: s.follower})
		check(s.t, err)
		check(s.t, s.Kill(s.ctx, s.leader))
		ctx, cancel := context.WithTimeout(s.ctx, 3*time.Second)
		defer cancel()
		_, err = s.LostRecords(ctx)
		wantError(s.t, err, fmt.Sprintf("waited 3s for the list of lost records, but t-0 is led by broker %d, which has not taken it up", s.follower))
		if !errors.Is(err, context.DeadlineExceeded) {
			s.t.Errorf("%v is no timeout", err)
		}
		_, err = s.Fault(s.ctx, zktest.FaultRequest{Op: "unhang", Broker: s.follower})
		check(s.t, err)
		s.wantLost("2-4 acks=1 shop")
	})
}

// A leader that keeps its role has shown its log, even if it misses a new epoch.
func TestLostRecordsDoNotWaitForAnOldLeaderThatHangs(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		_, err := s.Fault(s.ctx, zktest.FaultRequest{Op: "hang", Broker: s.leader})
		check(s.t, err)
		check(s.t, s.Kill(s.ctx, s.follower))
		s.wantLost()
	})
}

func TestPartitionWithoutALeaderProvesNothing(t *testing.T) {
	for _, op := range []string{"kill", "crash"} {
		synctest.Test(t, func(t *testing.T) {
			c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("t", 1, 1), zktest.Topic("empty", 3, 1))
			s := &lossScene{Cluster: c, ctx: t.Context(), t: t, leader: c.Leader("t", 0)}
			s.send(s.producer("shop", kgo.AllISRAcks()), 1)
			_, err := c.Fault(s.ctx, zktest.FaultRequest{Op: op, Broker: s.leader})
			check(t, err)
			began := time.Now()
			why := fmt.Sprintf("t-0 can get no leader; start broker %d", s.leader)
			_, err = c.LostRecords(s.ctx)
			wantError(t, err, "lost records cannot be ruled out: "+why)
			_, err = c.Records(s.ctx, "t")
			wantError(t, err, why)
			if waited := time.Since(began); waited > time.Second {
				t.Errorf("after %s, the calls waited %v of virtual time for a leader that cannot come", op, waited)
			}
			check(t, c.Start(s.ctx, s.leader))
			s.wantLost()
		})
	}
}

func TestClusterOnOldDataProvesNothing(t *testing.T) {
	options := []zktest.Option{zktest.Fixture(), zktest.InMemory(), zktest.DataDir(t.TempDir()), zktest.Topic("t", 1, 2)}
	for _, resumed := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			_, err := zktest.StartCluster(t, options...).LostRecords(t.Context())
			if resumed {
				wantError(t, err, "an earlier run")
			} else {
				check(t, err)
			}
		})
	}
}

func TestCommittedTransactionIsLostWithItsMarker(t *testing.T) {
	t.Parallel()
	const lost = "0-4 acks=-1 copier"
	t.Run("an abort covers it", func(t *testing.T) {
		onLossScene(t, func(s *lossScene) {
			copier := s.loseMarker(kgo.TryCommit)
			wantTimeline(s.t, s.Cluster, `t-0: 5 acknowledged records lost: offsets 0-4 .*their transaction was committed, but broker ., elected .* has no commit marker`)
			s.wantLost(lost)
			s.transact(copier, 1, kgo.TryAbort, nil)
			s.transact(copier, 2, kgo.TryCommit, nil)
			s.wantRecords(2)
			s.wantLost(lost)
			check(s.t, s.MoveLeader(s.ctx, "t", 0, s.spare))
			check(s.t, s.DeleteTopic(s.ctx, "t"))
			s.wantLost(lost)
		})
	})
	t.Run("a commit brings it back", func(t *testing.T) {
		onLossScene(t, func(s *lossScene) {
			s.transact(s.loseMarker(kgo.TryCommit), 1, kgo.TryCommit, nil)
			s.wantRecords(6)
			wantTimeline(s.t, s.Cluster, `5 acknowledged records back`)
			s.wantLost()
		})
	})
}

func TestRecordsBehindAHangingTransactionAreMissing(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		copier := s.loseMarker(kgo.TryAbort)
		s.send(s.producer("shop", kgo.AllISRAcks()), 2)
		s.wantRecords(0)
		s.wantLost("5-6 acks=-1 shop")
		s.transact(copier, 1, kgo.TryAbort, nil)
		s.wantRecords(2)
		s.wantLost()
	})
}

func TestOnlyPromisedRecordsCountAsLost(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		copier := s.producer("copier", kgo.AllISRAcks(), kgo.TransactionalID("x"))
		s.transact(copier, 2, kgo.TryAbort, nil)
		s.transact(copier, 1, kgo.TryCommit, nil)
		s.wantLost()

		timeout := zktest.Requests{API: "Produce", Applied: true}
		check(s.t, s.FailRequests(timeout, "REQUEST_TIMED_OUT"))
		s.send(s.producer("twice", kgo.LeaderAck()), 1) // offsets 7 and 8
		check(s.t, s.FailRequests(timeout, "REQUEST_TIMED_OUT"))
		s.send(s.producer("idempotent", kgo.AllISRAcks()), 1)
		check(s.t, s.LoseAnswers(zktest.Requests{API: "Produce"}))
		s.send(s.producer("again", kgo.LeaderAck()), 1) // offsets 10 and 11

		check(s.t, s.Kill(s.ctx, s.leader))
		s.wantLost("5-5 acks=-1 copier", "8-8 acks=1 twice", "9-9 acks=-1 idempotent", "11-11 acks=1 again")
	})
}

// Before Kafka 3.6, a leader takes a batch that is in no transaction of its coordinator. Nobody ends that one.
func TestRecordsBehindAnUnannouncedTransactionAreMissing(t *testing.T) {
	inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		s := &lossScene{Cluster: c, ctx: ctx, t: t}
		copier, shop := s.producer("copier", kgo.AllISRAcks(), kgo.TransactionalID("x")), s.producer("shop", kgo.AllISRAcks())
		s.transact(copier, 1, kgo.TryCommit, func() {
			s.send(shop, 1)
			s.wantLost() // this transaction only delays the consumer
		})
		s.wantRecords(2)
		s.sendLateBatch(copier, 1) // offset 3
		s.send(shop, 2)
		s.wantRecords(2)
		s.wantLost("4-5 acks=-1 shop")
	}, zktest.Fixture(), zktest.Release("2.4"), zktest.Topic("t", 1, 3))
}

// sendLateBatch sends a transactional record without AddPartitionsToTxn.
func (s *lossScene) sendLateBatch(client *kgo.Client, sequence int32) {
	id, epoch, err := client.ProducerID(s.ctx)
	check(s.t, err)
	spec := commitlog.BatchSpec{ProducerID: id, ProducerEpoch: epoch, BaseSequence: sequence, LeaderEpoch: -1, Transactional: true}
	raw, err := spec.Encode(commitlog.Record{Timestamp: time.Now().UnixMilli()})
	check(s.t, err)
	req := &kmsg.ProduceRequest{TransactionID: new("x"), Acks: -1, TimeoutMillis: 1000,
		Topics: []kmsg.ProduceRequestTopic{{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: raw}}}}}
	resp, err := req.RequestWith(s.ctx, client.Broker(int(s.Leader("t", 0))))
	check(s.t, err)
	check(s.t, kerr.ErrorForCode(resp.Topics[0].Partitions[0].ErrorCode))
}
