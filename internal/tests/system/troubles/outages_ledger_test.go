package troubles

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// offsetsPartitions is Kafka's default. Most of them stay empty, as in a real cluster with few groups.
const offsetsPartitions = 50

// ledger writes records and commits offsets, and remembers what the cluster has acknowledged.
type ledger struct {
	c         *cluster
	committed map[string]int64 // for orders-0, by group

	recordsOnNoDisk, offsetsOnNoDisk int

	mu    sync.Mutex
	acked map[kafka.TopicPartition]map[string]bool // the records' keys
}

func newLedger(c *cluster) *ledger {
	return &ledger{c: c, committed: map[string]int64{}, acked: map[kafka.TopicPartition]map[string]bool{}}
}

// partitions returns those of the users' topics.
func (l *ledger) partitions() (all []kafka.TopicPartition) {
	for _, name := range slices.Sorted(maps.Keys(l.c.assignments())) {
		if tp := partitionNamed(name); tp.Topic != kafka.OffsetsTopic {
			all = append(all, tp)
		}
	}
	return all
}

func (l *ledger) newProducer() *kgo.Client {
	return l.c.client(kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerLinger(0),
		kgo.UnknownTopicRetries(-1), kgo.ProducerBatchCompression(kgo.NoCompression()))
}

// send writes records of a size with acks=all.
func (l *ledger) send(ctx context.Context, client *kgo.Client, tp kafka.TopicPartition, count, size int) kgo.ProduceResults {
	records := make([]*kgo.Record, count)
	for i := range records {
		records[i] = &kgo.Record{Topic: tp.Topic, Partition: tp.Partition, Key: []byte(rand.Text()), Value: make([]byte, size)}
	}
	results := client.ProduceSync(ctx, records...)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.acked[tp] == nil {
		l.acked[tp] = map[string]bool{}
	}
	for _, r := range results {
		if r.Err == nil {
			l.acked[tp][string(r.Record.Key)] = true
		}
	}
	return results
}

// write writes records that the partition must take, and returns the offset of the last.
func (l *ledger) write(tp kafka.TopicPartition, count, size int) int64 {
	client := l.newProducer()
	defer client.Close()
	ctx, cancel := context.WithTimeout(l.c.Context(), testenv.Patience)
	defer cancel()
	results := l.send(ctx, client, tp, count, size)
	if err := results.FirstErr(); err != nil {
		l.c.Fatalf("%s takes no write: %v", tp, err)
	}
	return results[count-1].Record.Offset
}

func (l *ledger) writeEverywhere(count int) {
	for _, tp := range l.partitions() {
		l.write(tp, count, 100)
	}
}

func (l *ledger) count(tp kafka.TopicPartition) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.acked[tp])
}

// keepWriting gives each partition a producer that never pauses, and returns once all are under way.
func (l *ledger) keepWriting() (stop func()) {
	ctx, cancel := context.WithCancel(l.c.Context())
	var running sync.WaitGroup
	want := map[kafka.TopicPartition]int{}
	for _, tp := range l.partitions() {
		want[tp] = l.count(tp) + 200
		client := l.newProducer()
		context.AfterFunc(ctx, client.Close)
		running.Go(func() {
			for ctx.Err() == nil {
				l.send(ctx, client, tp, 5, 100)
			}
		})
	}
	stop = func() { cancel(); running.Wait() }
	l.c.Cleanup(stop)
	for tp, count := range want {
		testenv.Eventually(l.c, tp.String()+" takes writes", func() bool { return l.count(tp) >= count })
	}
	return stop
}

// commit has a group commit the end of orders-0. The first commit creates the offsets topic.
func (l *ledger) commit(group string) {
	end := l.write(kafka.TopicPartition{Topic: "orders"}, 1, 100) + 1
	admin := kadm.NewClient(l.c.client())
	defer admin.Close()
	l.c.must(testenv.Poll(testenv.Patience, func() error {
		return admin.CommitAllOffsets(l.c.Context(), group, kadm.Offsets{"orders": {0: {Topic: "orders", At: end, LeaderEpoch: -1}}})
	}))
	l.committed[group] = end
}

// writeOff forgets the contents of a partition that is on no disk any more.
func (l *ledger) writeOff(tp kafka.TopicPartition) {
	l.recordsOnNoDisk += len(l.acked[tp])
	delete(l.acked, tp)
	for group := range l.committed {
		if offsetsPartitionOf(group) == tp {
			l.committed[group] = writtenOff
			l.offsetsOnNoDisk++
		}
	}
}

const writtenOff = -1

// offsetsPartitionOf uses Java's hash of a string, as Kafka does.
func offsetsPartitionOf(group string) kafka.TopicPartition {
	var hash int32
	for _, char := range group {
		hash = 31*hash + char
	}
	if hash < 0 {
		hash = -hash & math.MaxInt32
	}
	return kafka.TopicPartition{Topic: kafka.OffsetsTopic, Partition: hash % offsetsPartitions}
}

// audit checks that the cluster serves all that was not written off, and takes writes. It returns the totals.
func (l *ledger) audit() string {
	served, total := l.auditRecords()
	totals := fmt.Sprintf("%d of %d, and %d of %d offsets", served, total, l.auditOffsets(), len(l.committed)-l.offsetsOnNoDisk)
	if l.recordsOnNoDisk+l.offsetsOnNoDisk > 0 {
		totals += fmt.Sprintf("; on no disk: %d, and %d offsets", l.recordsOnNoDisk, l.offsetsOnNoDisk)
	}
	return totals
}

// auditRecords writes one more record to each partition, and reads up to it.
func (l *ledger) auditRecords() (served, total int) {
	for _, tp := range l.partitions() {
		missing := maps.Clone(l.acked[tp])
		acked := len(missing)
		l.read(tp, l.write(tp, 1, 100), func(r *kgo.Record) { delete(missing, string(r.Key)) })
		if len(missing) > 0 {
			l.c.Errorf("%s has LOST %d of %d acknowledged records", tp, len(missing), acked)
		}
		served, total = served+acked-len(missing), total+acked
	}
	for tp := range l.acked {
		if !slices.Contains(l.partitions(), tp) {
			l.c.Errorf("%s is LOST with all its records", tp)
		}
	}
	return served, total
}

func (l *ledger) read(tp kafka.TopicPartition, last int64, each func(*kgo.Record)) {
	client := l.c.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{tp.Topic: {tp.Partition: kgo.NewOffset().AtStart()}}))
	defer client.Close()
	ctx, cancel := context.WithTimeout(l.c.Context(), testenv.Patience)
	defer cancel()
	for reached := int64(-1); reached < last; {
		if ctx.Err() != nil {
			l.c.Fatalf("%s is served up to offset %d, want %d", tp, reached, last)
		}
		for r := range client.PollFetches(ctx).RecordsAll() {
			each(r)
			reached = r.Offset
		}
	}
}

// auditOffsets has each group read its offset and commit another. The other partitions of the offsets topic
// only have to answer, since the next outage needs them empty.
func (l *ledger) auditOffsets() (served int) {
	admin := kadm.NewClient(l.c.client())
	defer admin.Close()
	l.c.must(testenv.Poll(testenv.Patience, func() error {
		ends, err := admin.ListEndOffsets(l.c.Context(), kafka.OffsetsTopic)
		if err == nil && len(ends[kafka.OffsetsTopic]) != offsetsPartitions {
			return fmt.Errorf("%s has %d partitions", kafka.OffsetsTopic, len(ends[kafka.OffsetsTopic]))
		}
		return errors.Join(err, ends.Error())
	}))
	for group, want := range maps.Clone(l.committed) {
		var offsets kadm.OffsetResponses
		l.c.must(testenv.Poll(testenv.Patience, func() (err error) {
			offsets, err = admin.FetchOffsets(l.c.Context(), group)
			return errors.Join(err, offsets.Error())
		}))
		switch got := offsets["orders"][0].At; want {
		case writtenOff:
		case got:
			served++
		default:
			l.c.Errorf("group %s has LOST its offset: got %d, want %d", group, got, want)
		}
		l.commit(group)
	}
	return served
}
