package kafka

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// txnLog writes transactions to the topic txns. It sends the markers itself, so that transactions
// stay open for as long as the test likes.
type txnLog struct {
	t         *testing.T
	ctx       context.Context
	addr      string
	conn      *wire.Conn
	sequences map[int64]int32
	open      map[int64][]int64 // offsets by producer id
	committed []int64
}

func (l *txnLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

func (l *txnLog) ask(req kmsg.Request) kmsg.Response {
	l.t.Helper()
	resp, err := l.conn.Request(l.ctx, req)
	l.must(err)
	return resp
}

// connect returns once the broker at addr leads the partition.
func (l *txnLog) connect(addr string) {
	conn, err := wire.Dial(l.ctx, addr, wire.DialOptions{ClientID: "test"})
	l.must(err)
	l.t.Cleanup(func() { conn.Close() })
	l.addr, l.conn = addr, conn
	testenv.Eventually(l.t, "a leader", func() bool { return l.fetch(0, 0).ErrorCode <= int16(kafka.OffsetOutOfRange) && l.offset(-1, 0) >= 0 })
}

// write adds three batches to the transaction of each producer. A segment holds about five.
func (l *txnLog) write(ids ...int64) {
	for range 3 {
		for _, id := range ids {
			b, err := commitlog.BatchSpec{ProducerID: id, ProducerEpoch: 3, BaseSequence: l.sequences[id], Transactional: true}.Encode(
				commitlog.Record{Timestamp: time.Now().UnixMilli(), Value: make([]byte, 300)})
			l.must(err)
			row := l.ask(&kmsg.ProduceRequest{Version: 9, TransactionID: new("t"), Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
				{Topic: "txns", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: b}}}}}).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
			if row.ErrorCode != 0 {
				l.t.Fatalf("producer %d: %s", id, kafka.ErrorCode(row.ErrorCode))
			}
			l.sequences[id]++
			l.open[id] = append(l.open[id], row.BaseOffset)
		}
	}
}

func (l *txnLog) marker(id int64, epoch int16, coordinator int32, commit bool) kafka.ErrorCode {
	return kafka.ErrorCode(l.ask(&kmsg.WriteTxnMarkersRequest{Version: 1, Markers: []kmsg.WriteTxnMarkersRequestMarker{{
		ProducerID: id, ProducerEpoch: epoch, CoordinatorEpoch: coordinator, Committed: commit,
		Topics: []kmsg.WriteTxnMarkersRequestMarkerTopic{{Topic: "txns", Partitions: []int32{0}}},
	}}}).(*kmsg.WriteTxnMarkersResponse).Markers[0].Topics[0].Partitions[0].ErrorCode)
}

func (l *txnLog) end(id int64, commit bool) {
	if code := l.marker(id, 3, 8, commit); code != kafka.NoError {
		l.t.Fatalf("marker of producer %d: %s", id, code)
	}
	if commit {
		l.committed = append(l.committed, l.open[id]...)
	}
	delete(l.open, id)
}

func (l *txnLog) offset(timestamp int64, isolation int8) int64 {
	return l.ask(&kmsg.ListOffsetsRequest{Version: 5, ReplicaID: -1, IsolationLevel: isolation, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: "txns",
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{CurrentLeaderEpoch: -1, Timestamp: timestamp}}}}}).(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset
}

// fetch asks for the one batch at an offset.
func (l *txnLog) fetch(offset int64, isolation int8) kmsg.FetchResponseTopicPartition {
	return l.ask(&kmsg.FetchRequest{Version: 6, ReplicaID: -1, MaxBytes: 1, IsolationLevel: isolation, Topics: []kmsg.FetchRequestTopic{{Topic: "txns",
		Partitions: []kmsg.FetchRequestTopicPartition{{FetchOffset: offset, PartitionMaxBytes: 1}}}}}).(*kmsg.FetchResponse).Topics[0].Partitions[0]
}

// view returns all that clients can learn of the partition, and changes nothing.
func (l *txnLog) view() (lines []string) {
	note := func(values ...any) { lines = append(lines, fmt.Sprintln(values...)) }
	for isolation := range int8(2) {
		note("offsets", isolation, l.offset(-2, isolation), l.offset(-1, isolation))
		for offset, end := l.offset(-2, 0), l.offset(-1, 0); offset < end; offset++ {
			row := l.fetch(offset, isolation)
			var aborted []int64 // Kafka may also list transactions that begin later
			for _, a := range row.AbortedTransactions {
				if a.FirstOffset <= offset {
					aborted = append(aborted, a.ProducerID)
				}
			}
			note("fetch", isolation, offset, row.ErrorCode, row.HighWatermark, row.LastStableOffset, aborted, fmt.Sprintf("%.61x", row.RecordBatches))
		}
	}
	producers := l.ask(&kmsg.DescribeProducersRequest{Topics: []kmsg.DescribeProducersRequestTopic{
		{Topic: "txns", Partitions: []int32{0}}}}).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ActiveProducers
	slices.SortFunc(producers, func(a, b kmsg.DescribeProducersResponseTopicPartitionActiveProducer) int {
		return int(a.ProducerID - b.ProducerID)
	})
	for _, p := range producers {
		note("producer", p.ProducerID, p.ProducerEpoch, p.LastSequence, p.LastTimestamp, p.CoordinatorEpoch, p.CurrentTxnStartOffset)
	}
	note("fenced", l.marker(1, 2, 8, true), l.marker(1, 3, 7, true))
	return lines
}

// wantCommitted reads the partition with a client, once no transaction is open.
func (l *txnLog) wantCommitted() {
	start := l.offset(-2, 0)
	want := slices.DeleteFunc(slices.Sorted(slices.Values(l.committed)), func(o int64) bool { return o < start })
	cl, err := kgo.NewClient(kgo.SeedBrokers(l.addr), kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.ConsumeTopics("txns"))
	l.must(err)
	defer cl.Close()
	var got []int64
	for !slices.Contains(got, want[len(want)-1]) {
		fetched := cl.PollFetches(l.ctx)
		l.must(fetched.Err())
		fetched.EachRecord(func(r *kgo.Record) { got = append(got, r.Offset) })
	}
	if !slices.Equal(got, want) {
		l.t.Errorf("read_committed: %v, want %v", got, want)
	}
}

// wantDumped has Kafka's tool read the newest snapshot and all transaction indexes.
func (l *txnLog) wantDumped(dir string, patterns ...string) {
	snapshots, err := filepath.Glob(filepath.Join(dir, "*.snapshot"))
	l.must(err)
	indexes, err := filepath.Glob(filepath.Join(dir, "*.txnindex"))
	l.must(err)
	out, _ := testenv.StartTools(l.t).Run(l.t, "", "kafka.tools.DumpLogSegments", "--files", strings.Join(append(indexes, slices.Max(snapshots)), ","))
	if lacks := missing(out, patterns); lacks != "" || strings.Contains(out, "xception") {
		l.t.Errorf("DumpLogSegments lacks %q:\n%s", lacks, out)
	}
}

// A log with committed, aborted and open transactions goes from a real broker to ours and back.
// Producer 1 is known only from snapshots, since its segments are deleted.
func TestTransactionsThereAndBack(t *testing.T) {
	requireOurs(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	zk, dir := testenv.ZooKeeper(t).Addr(), folder(t)
	settings := []string{"log.dirs=" + dir, "transaction.partition.verification.enable=false"}
	apache := testenv.KafkaBroker(t, zk, "3.9.1", settings...)
	createOn(ctx, t, kafkaClient(t, apache.Addr()), "txns", map[string]string{"segment.bytes": "2000"}, []int32{1})
	l := &txnLog{t: t, ctx: ctx, sequences: map[int64]int32{}, open: map[int64][]int64{}}
	handOver := func(to, addr string, before []string) {
		l.connect(addr)
		if diff := cmp.Diff(before, l.view()); diff != "" {
			t.Errorf("%s (-before +after):\n%s", to, diff)
		}
	}
	rounds := func(n int) {
		for i := range n {
			l.write(2, 3)
			l.end(2, i%2 == 0)
			l.end(3, i%3 == 1)
		}
	}
	l.connect(apache.Addr())
	l.write(1)
	l.end(1, true)
	l.write(4)
	rounds(3)
	l.end(4, false)
	l.write(5, 6)
	rounds(1)
	before := l.view()
	apache.Stop()

	ours := startBroker(t, zk, 1, true, settings...)
	awaitBrokers(t, zk, 1)
	handOver("taken over", ours.addr, before)
	l.ask(&kmsg.DeleteRecordsRequest{TimeoutMillis: 30_000, Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "txns", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{Offset: 14}}}}})
	if _, err := os.Stat(filepath.Join(dir, "txns-0", "00000000000000000000.log")); err == nil {
		t.Fatal("the first segment is still there")
	}
	l.write(5)
	aborted := l.open[5][0]
	l.end(5, false)
	l.end(6, true)
	rounds(3)
	l.write(7, 8)
	rounds(1)
	before = l.view()
	ours.Stop(time.Minute)
	l.wantDumped(filepath.Join(dir, "txns-0"), fmt.Sprintf("producerId: 5 firstOffset: %d ", aborted),
		"producerId: 1 producerEpoch: 3 coordinatorEpoch: 8 currentTxnFirstOffset: OptionalLong.empty .* lastSequence: 2 ",
		fmt.Sprintf(`producerId: 7 producerEpoch: 3 coordinatorEpoch: -1 currentTxnFirstOffset: OptionalLong.%d. `, l.open[7][0]))

	l.must(apache.Start())
	handOver("given back", apache.Addr(), before)
	l.write(7, 1)
	l.end(8, false)
	l.end(7, true)
	l.end(1, true)
	l.wantCommitted()
}
