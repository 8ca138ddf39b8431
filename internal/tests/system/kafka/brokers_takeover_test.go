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
)

// ledger is a compacted topic, and what a read_committed consumer must find in it.
type ledger struct {
	t      *testing.T
	addr   string
	newest map[string]*kgo.Record // committed, by key
	last   int64                  // offset of the last committed record
}

func (l *ledger) client(opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(l.addr), kgo.DefaultProduceTopic("ledger"), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.ProducerBatchCompression(kgo.NoCompression()), kgo.ProducerBatchMaxBytes(2000))...)
	l.must(err)
	return cl
}

func (l *ledger) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// write produces 60 keys, from a number on.
func (l *ledger) write(ctx context.Context, cl *kgo.Client, from int, committed bool) {
	var records []*kgo.Record
	for k := from; k < from+60; k++ {
		records = append(records, kgo.KeyStringRecord(fmt.Sprint(k), fmt.Sprintf("%t %0200d", committed, from)))
	}
	l.must(cl.ProduceSync(ctx, records...).FirstErr())
	for _, r := range records {
		if committed {
			l.newest[string(r.Key)], l.last = r, r.Offset
		}
	}
}

// verify reads from several offsets, since a stale index harms only a read from the middle.
func (l *ledger) verify(ctx context.Context, when string) {
	for from := int64(0); from < l.last; from += 97 {
		cl := l.client(kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(20*time.Millisecond),
			kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{"ledger": {0: kgo.NewOffset().At(from)}}))
		got := map[int64]string{}
		for got[l.last] == "" {
			fetched := cl.PollFetches(ctx)
			l.must(fetched.Err())
			for _, r := range fetched.Records() {
				if got[r.Offset] = string(r.Value); strings.HasPrefix(got[r.Offset], "false") {
					l.t.Fatalf("%s, from %d: the aborted record at %d is served", when, from, r.Offset)
				}
			}
		}
		cl.Close()
		for key, r := range l.newest {
			if r.Offset >= from && got[r.Offset] != string(r.Value) {
				l.t.Fatalf("%s, from %d: the last value of key %s, at %d, is missing", when, from, key, r.Offset)
			}
		}
	}
}

// A real broker's log directory goes to our broker, which compacts it and appends to
// it, and back. The last segment ends in a torn batch then, as after a power cut.
func TestLogDirectoryThereAndBack(t *testing.T) {
	requireOurs(t)
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	zk, dir := testenv.ZooKeeper(t).Addr(), folder(t)
	apache := testenv.KafkaBroker(t, zk, "3.9.1", "log.dirs="+dir, "log.cleaner.enable=false")
	l := &ledger{t: t, addr: apache.Addr(), newest: map[string]*kgo.Record{}}
	cl := l.client(kgo.TransactionalID("ledger"))
	createOn(ctx, t, cl, "ledger", map[string]string{"cleanup.policy": "compact", "segment.bytes": "50000"}, []int32{1})
	createOn(ctx, t, cl, "strict", map[string]string{"cleanup.policy": "compact", "compression.type": "zstd", "message.timestamp.after.max.ms": "3600000"}, []int32{1})
	createOn(ctx, t, cl, "empty", nil, []int32{1})
	for round := range 14 {
		commit := round%3 != 0
		l.must(cl.BeginTransaction())
		l.write(ctx, cl, round*40%300, commit)
		l.must(cl.EndTransaction(ctx, kgo.TransactionEndTry(commit)))
	}
	cl.Close()
	l.verify(ctx, "at first")
	answers := oddAnswers(ctx, t, l.addr)
	apache.Stop()

	segments := func() []string {
		names, err := filepath.Glob(filepath.Join(dir, "ledger-0", "*.log"))
		l.must(err)
		return names
	}
	first := segments()[0]
	before, err := os.Stat(first)
	l.must(err)
	appendMore := func(addr string, from int, when string) {
		l.addr = addr
		cl := l.client()
		defer cl.Close()
		l.write(ctx, cl, from, true)
		l.verify(ctx, when)
	}
	ours := startBroker(t, zk, 1, true, "log.dirs="+dir)
	awaitBrokers(t, zk, 1)
	appendMore(ours.addr, 1000, "taken over")
	if diff := cmp.Diff(answers, oddAnswers(ctx, t, l.addr)); diff != "" {
		t.Errorf("answers (-Kafka +ours):\n%s", diff)
	}
	testenv.Eventually(t, "compaction", func() bool {
		now, err := os.Stat(first)
		return err == nil && now.Size() < before.Size()
	})
	l.verify(ctx, "compacted")
	ours.Stop(time.Minute)

	active := slices.Max(segments())
	data, err := os.ReadFile(active)
	l.must(err)
	l.must(os.WriteFile(active, append(data, data[:70]...), 0o644))
	l.must(apache.Start())
	appendMore(apache.Addr(), 2000, "given back")
}

// oddAnswers returns what a broker answers to requests at the edges of the protocol.
// Asking again gives the same answers.
func oddAnswers(ctx context.Context, t *testing.T, addr string) (answers []string) {
	c, err := wire.Dial(ctx, addr, wire.DialOptions{ClientID: "test"})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ask := func(req kmsg.Request) kmsg.Response {
		resp, err := c.Request(ctx, req)
		if err != nil {
			t.Fatalf("%T: %v", req, err)
		}
		return resp
	}
	note := func(values ...any) { answers = append(answers, fmt.Sprintln(values...)) }
	produce := func(topic string, records []byte) string {
		row := ask(&kmsg.ProduceRequest{Version: 9, Acks: -1, TimeoutMillis: 30_000, Topics: []kmsg.ProduceRequestTopic{
			{Topic: topic, Partitions: []kmsg.ProduceRequestTopicPartition{{Records: records}}}}}).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		return fmt.Sprintln(row.ErrorCode, row.BaseOffset, row.LogAppendTime > 0, row.LogStartOffset, len(row.ErrorRecords))
	}
	good := commitlog.Record{Timestamp: time.Now().UnixMilli(), Key: []byte("k")}
	numbered := func(sequence int32) []byte {
		spec := commitlog.NoProducerSpec()
		spec.ProducerID, spec.ProducerEpoch, spec.BaseSequence = 1<<40, 0, sequence
		b, err := spec.Encode(good)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	produce("strict", numbered(0))
	note("duplicate", produce("strict", numbered(0)))
	note("out of order", produce("strict", numbered(5)))
	note("bad records", produce("strict", commitlog.Encode(commitlog.Record{Timestamp: good.Timestamp}, good, commitlog.Record{Timestamp: 2 * good.Timestamp, Key: good.Key})))
	note("two batches", produce("strict", append(commitlog.Encode(good), commitlog.Encode(good)...)))
	note("too large", produce("strict", commitlog.Encode(commitlog.Record{Key: make([]byte, 2<<20)})))
	note("internal", produce("__transaction_state", commitlog.Encode(good)))
	note("delete internal", ask(&kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{
		{Topic: "__transaction_state", Partitions: []kmsg.DeleteRecordsRequestTopicPartition{{}}}}}))
	note("zstd", ask(&kmsg.FetchRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.FetchRequestTopic{
		{Topic: "strict", Partitions: []kmsg.FetchRequestTopicPartition{{}}}}}).(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode)
	note("filters", ask(&kmsg.ListTransactionsRequest{StateFilters: []string{"Ongoing", "Odd"}}).(*kmsg.ListTransactionsResponse).UnknownStateFilters)
	note("operations", ask(&kmsg.MetadataRequest{Version: 9, IncludeTopicAuthorizedOperations: true,
		Topics: []kmsg.MetadataRequestTopic{{Topic: new("none")}}}).(*kmsg.MetadataResponse).Topics[0].AuthorizedOperations)
	for _, topic := range []string{"strict", "none"} {
		note("commit v0", ask(&kmsg.OffsetCommitRequest{Group: "old", Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}}))
	}
	for _, topic := range []string{"strict", "empty", "none"} {
		row := ask(&kmsg.OffsetFetchRequest{Group: "old", Topics: []kmsg.OffsetFetchRequestTopic{{Topic: topic, Partitions: []int32{0}}}}).(*kmsg.OffsetFetchResponse).Topics[0].Partitions[0]
		note("fetch v0", topic, row.Offset, row.ErrorCode)
	}
	return answers
}
