package zktest_test

import (
	"context"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestRecordsAreWhatWasSent(t *testing.T) {
	inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		client := c.Client(t, "", kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.GzipCompression()))
		now, long := time.UnixMilli(time.Now().UnixMilli()), []byte(strings.Repeat("\xff", 1000))
		check(t, client.ProduceSync(ctx,
			&kgo.Record{Topic: "t", Partition: 1, Key: []byte{}, Headers: []kgo.RecordHeader{{Key: "h"}, {Key: "h", Value: []byte("x")}}},
			&kgo.Record{Topic: "t", Value: []byte("deleted")},
			&kgo.Record{Topic: "t", Key: []byte("k"), Value: long}).FirstErr())
		_, err := kadm.NewClient(client).DeleteRecords(ctx, kadm.Offsets{"t": {0: {Topic: "t", At: 1}}})
		check(t, err)
		check(t, c.FailRequests(zktest.Requests{API: "Fetch"}, "NOT_LEADER_OR_FOLLOWER"))
		want := []zktest.Record{{Offset: 1, Timestamp: now, Key: []byte("k"), Value: long},
			{Partition: 1, Timestamp: now, Key: []byte{}, Headers: []zktest.Header{{Key: "h"}, {Key: "h", Value: []byte("x")}}}}
		for range 2 {
			got, err := c.Records(ctx, "t")
			if err != nil || !reflect.DeepEqual(got, want) {
				t.Fatalf("got %+v, error %v; want %+v", got, err, want)
			}
			got[1].Headers[1].Value[0]++ // this must not reach the log
		}
		if hits, err := c.Hits("Fetch"); hits != 0 || err != nil {
			t.Errorf("the fault has %d hits, error %v", hits, err)
		}
		_, err = c.Records(ctx, "tt")
		wantError(t, err, `topic "tt" does not exist`)
	}, zktest.Fixture(), zktest.Topic("t", 3, 3))
}

func TestRecordsWaitForReplicationAndElections(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		s.strand()
		s.send(s.producer("shop", kgo.LeaderAck()), 3)
		ctx, cancel := context.WithTimeout(s.ctx, time.Second)
		defer cancel()
		_, err := s.Records(ctx, "t")
		wantError(s.t, err, "waited 1s for the records of t, but t-0 has not replicated its records from offset 2 on")
		s.wantRecords(5) // once the follower has left the ISR
		check(s.t, s.Crash(s.ctx, s.leader))
		s.wantRecords(2)
	})
}

func TestRecordsOfTransactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := &warningLog{TB: t}
		s := &lossScene{Cluster: zktest.StartCluster(log, zktest.Fixture(), zktest.InMemory(), zktest.Topic("t", 1, 3)), ctx: t.Context(), t: t}
		copier := s.producer("copier", kgo.AllISRAcks(), kgo.TransactionalID("x"))
		s.transact(copier, 3, kgo.TryAbort, nil)
		s.transact(copier, 2, kgo.TryCommit, nil)
		s.wantRecords(2) // although the marker is written after the answer
		s.transact(copier, 4, kgo.TryCommit, func() {
			if s.wantRecords(2); len(log.lines) > 0 {
				t.Errorf("nothing is hidden, but the warnings are %q", log.lines)
			}
			s.send(s.producer("shop", kgo.AllISRAcks()), 1)
			s.wantRecords(2)
			s.wantLost()
		})
		if len(log.lines) != 1 || !strings.Contains(log.lines[0], "t-0 end at offset 7, where a transaction is still open") {
			t.Errorf("the warnings are %q", log.lines)
		}
		s.wantRecords(7)
	})
}

func TestCallsReturnWhileProducersGoOn(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		running, stop := context.WithCancel(ctx)
		defer stop()
		for n := range 4 { // at any time, one of them awaits its markers
			client := c.Client(t, "", kgo.TransactionalID(fmt.Sprint(n)), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()), kgo.ProducerLinger(0))
			go func() {
				for client.BeginTransaction() == nil && client.ProduceSync(running, &kgo.Record{Topic: "t"}).FirstErr() == nil &&
					client.EndTransaction(running, kgo.TryCommit) == nil {
				}
			}()
			time.Sleep(303 * time.Millisecond)
		}
		records, err := c.Records(ctx, "t")
		if err != nil || len(records) == 0 {
			t.Errorf("%d records, error %v", len(records), err)
		}
		_, err = c.LostRecords(ctx)
		check(t, err)
	}, zktest.Fixture(), zktest.Topic("t", 2, 3))
}

func TestRecordsAreBounded(t *testing.T) {
	manyHeaders := make([]kgo.RecordHeader, 100_000)
	for name, tc := range map[string]struct {
		record kgo.Record
		fit    int
	}{
		"records": {kgo.Record{}, 100_000},
		"bytes":   {kgo.Record{Value: make([]byte, 512<<10)}, 64},
		"headers": {kgo.Record{Headers: manyHeaders}, 8},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, time.Hour, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
				client := c.Client(t, "", kgo.DefaultProduceTopic("t"))
				for range tc.fit {
					client.Produce(ctx, new(tc.record), nil)
				}
				check(t, client.Flush(ctx))
				if records, err := c.Records(ctx, "t"); err != nil || len(records) != tc.fit {
					t.Errorf("%d records, error %v; want %d", len(records), err, tc.fit)
				}
				check(t, client.ProduceSync(ctx, new(tc.record)).FirstErr())
				_, err := c.Records(ctx, "t")
				wantError(t, err, "topic t has more than this call returns, which is 100000 records or 32 MiB; read it with a consumer")
			}, zktest.Fixture(), zktest.Topic("t", 2, 1))
		})
	}
}

// A follower that has left the ISR while its fetch was waiting must not count as caught up in the new leader epoch.
func TestDepartedFollowerDoesNotHoldTheHighWatermark(t *testing.T) {
	onLossScene(t, func(s *lossScene) {
		shop := s.producer("shop", kgo.LeaderAck())
		s.send(shop, 1)
		time.Sleep(3 * time.Second)
		for _, r := range []zktest.FaultRequest{{Op: "hang", Broker: s.follower}, {Op: "expire-session", Broker: s.follower}} {
			_, err := s.Fault(s.ctx, r)
			check(s.t, err)
		}
		s.send(shop, 1)
		ctx, cancel := context.WithTimeout(s.ctx, 2*time.Second)
		defer cancel()
		if records, err := s.Records(ctx, "t"); err != nil || len(records) != 2 {
			s.t.Errorf("%d records, error %v", len(records), err)
		}
	})
}
