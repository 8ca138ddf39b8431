package brokers_test

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// transact appends a record of a transaction of producer 7 to t-0 at broker 1, which has no
// coordinator to verify it.
func (c *cluster) transact(t *testing.T, sequence int32, size int) kafka.ErrorCode {
	t.Helper()
	b, err := commitlog.BatchSpec{ProducerID: 7, BaseSequence: sequence, Transactional: true}.Encode(
		commitlog.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k"), Value: make([]byte, size)})
	if err != nil {
		t.Fatal(err)
	}
	code := make(chan kafka.ErrorCode, 1)
	c.host.Node(1).Produce(&brokers.ProduceRequest{Acks: brokers.AcksLeader, Rows: []brokers.ProduceRow{{Partition: t0, Records: b}}},
		func(r []brokers.ProduceResult) { code <- r[0].Error })
	synctest.Wait()
	return <-code
}

// abortAt sends the abort marker of producer 7, and returns where the codes arrive.
func abortAt(n *brokers.Node, partitions ...kafka.TopicPartition) <-chan string {
	codes := make(chan string, 1)
	n.WriteTxnMarkers([]brokers.TxnMarker{{Marker: commitlog.Marker{ProducerID: 7}, Partitions: partitions}}, 2*time.Second,
		func(c [][]kafka.ErrorCode) { codes <- fmt.Sprint(c[0]) })
	synctest.Wait()
	return codes
}

// fetchCommitted starts a read_committed fetch that waits for up to a day.
func fetchCommitted(n *brokers.Node, offset int64) <-chan brokers.FetchResult {
	answer := make(chan brokers.FetchResult, 1)
	n.Fetch(&brokers.FetchRequest{Replica: brokers.Consumer, Committed: true, FromFollower: true, MaxWait: 24 * time.Hour, MinBytes: 1, MaxBytes: 1 << 20,
		Rows: []brokers.FetchRow{{Partition: t0, Offset: offset, LogStartOffset: -1, LeaderEpoch: -1, LastFetchedEpoch: -1, MaxBytes: 1 << 20}}},
		func(r []brokers.FetchResult) { answer <- r[0] })
	synctest.Wait()
	return answer
}

func wantCodes(t *testing.T, what string, codes <-chan string, want string) {
	t.Helper()
	if got := <-codes; got != want {
		t.Errorf("%s: %s, want %s", what, got, want)
	}
}

// A marker counts once all in-sync replicas have it. Until then its sender and consumers wait.
func TestMarkersAreReplicated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, nil)
		leader := c.host.Node(1)
		c.transact(t, 0, 1)
		fetches := []<-chan brokers.FetchResult{fetchCommitted(leader, 0), fetchCommitted(c.host.Node(2), 0)}
		wantCodes(t, "at a follower", abortAt(c.host.Node(2), t0, kafka.TopicPartition{Topic: "none"}), "[NOT_LEADER_OR_FOLLOWER UNKNOWN_TOPIC_OR_PARTITION]")
		c.fault(t, brokers.FaultRequest{Broker: 3, Op: "pause"})
		wantCodes(t, "with a silent follower", abortAt(leader, t0), "[REQUEST_TIMED_OUT]")
		moved := abortAt(leader, t0)
		c.lead(t, 2, 6, 2, 1, 3)
		wantCodes(t, "when the leader changes", moved, "[NOT_LEADER_OR_FOLLOWER]")
		if len(fetches[0])+len(fetches[1]) > 0 {
			t.Fatal("a consumer was answered while the transaction was undecided")
		}
		c.fault(t, brokers.FaultRequest{Broker: 3, Op: "resume"})
		c.lead(t, 2, 7, 2, 1, 3)
		wantCodes(t, "at the new leader", abortAt(c.host.Node(2), t0), "[NONE]")
		time.Sleep(2 * time.Second)
		for i, f := range fetches {
			if len(f) == 0 {
				t.Fatalf("the consumer at broker %d still waits", i+1)
			}
			if r := <-f; len(r.Records) == 0 || fmt.Sprint(r.Aborted) != "[{7 0}]" {
				t.Errorf("broker %d: %+v", i+1, r)
			}
		}
		c.end(t)
	})
}

// DeleteRecords moves the last stable offset along with the start, and consumers that wait below it
// are told at once. The transaction stays open.
func TestDeletingAnOpenTransaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, nil)
		c.transact(t, 0, 1)
		c.transact(t, 1, 1)
		time.Sleep(time.Second)
		fetches := []<-chan brokers.FetchResult{fetchCommitted(c.host.Node(1), 0), fetchCommitted(c.host.Node(2), 0)}
		c.host.Node(1).DeleteRecords(map[kafka.TopicPartition]int64{t0: 1}, time.Minute, func(map[kafka.TopicPartition]brokers.LowWatermark) {})
		time.Sleep(2 * time.Second)
		for i, f := range fetches {
			if len(f) == 0 || (<-f).Error != kafka.OffsetOutOfRange {
				t.Errorf("the consumer at broker %d was not told", i+1)
			}
		}
		rest := fetchCommitted(c.host.Node(1), 1)
		if len(rest) > 0 {
			t.Fatalf("%+v", <-rest)
		}
		wantCodes(t, "abort", abortAt(c.host.Node(1), t0), "[NONE]")
		if r := <-rest; r.LastStableOffset != 3 || fmt.Sprint(r.Aborted) != "[{7 0}]" {
			t.Errorf("%+v", r)
		}
		c.end(t)
	})
}

// A transaction that fills the memory of a compacted topic can still be ended, on all replicas, and
// compaction then makes room. Later its producer expires.
func TestMarkerWhenMemoryIsFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := brokers.DefaultTopicConfig().With(map[string]string{"cleanup.policy": "compact", "producer.id.expiration.ms": "60000"})
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{MemoryBytes: 1 << 20, Topic: config}, nil)
		sequence := int32(0)
		for ; c.transact(t, sequence, 16<<10) == kafka.NoError; sequence++ {
			if sequence > 100 {
				t.Fatal("memory never fills")
			}
		}
		wantCodes(t, "abort", abortAt(c.host.Node(1), t0), "[NONE]")
		if code := c.transact(t, sequence, 16<<10); code != kafka.NoError {
			t.Errorf("after the marker: %s", code)
		}
		producers := func() int {
			time.Sleep(10 * time.Minute)
			n := make(chan int, 1)
			c.host.Node(1).DescribeProducers([]kafka.TopicPartition{t0}, func(a []brokers.ActiveProducers) { n <- len(a[0].Producers) })
			return <-n
		}
		open := producers()
		wantCodes(t, "second abort", abortAt(c.host.Node(1), t0), "[NONE]")
		if ended := producers(); open != 1 || ended != 0 {
			t.Errorf("%d producers during the transaction, %d long after it", open, ended)
		}
		c.end(t)
	})
}

// A marker waits for its topic's configuration no longer than its sender waits for the answer. After
// that the transaction may have been completed elsewhere, and the marker would end the next one.
func TestMarkerThatHasTimedOutIsNotWritten(t *testing.T) {
	for _, frozen := range []bool{false, true} {
		s := newStepper[brokers.ReadTopicConfigs](t, brokers.Options{Version: kafka.V3_9IV0})
		s.lead(1)
		answers := ""
		s.step(brokers.WriteTxnMarkers{Markers: []brokers.TxnMarker{{Marker: commitlog.Marker{ProducerID: 7}, Partitions: []kafka.TopicPartition{t0}}},
			Reply: func(codes [][]kafka.ErrorCode) { answers += fmt.Sprint(codes) }})
		s.now = s.now.Add(30 * time.Second)
		if !frozen {
			s.step()
			if answers == "" {
				t.Error("the marker has not timed out")
			}
		}
		s.step(s.performHeld())
		if end := s.partition().Log.End; answers != "[[REQUEST_TIMED_OUT]]" || end != 0 {
			t.Errorf("frozen=%t: the answers are %s, and the log ends at %d", frozen, answers, end)
		}
	}
}
