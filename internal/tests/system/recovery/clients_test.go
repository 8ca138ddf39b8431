package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const (
	partitions = 3 // of every topic
	group      = "readers"
)

// record is what a producer was told about a write, or what a consumer has read.
type record struct {
	Partition  int32
	Offset     int64
	Key, Value string
}

func recordOf(r *kgo.Record) record {
	return record{r.Partition, r.Offset, string(r.Key), string(r.Value)}
}

// clients remembers what was acknowledged. Its own producer and group member stay open through all losses.
type clients struct {
	*testing.T
	seeds            []string
	producer, member *kgo.Client
	// backdated writes records of a month ago, under keys of their own. It is not idempotent, since
	// brokers forget a producer whose last record is that old.
	backdated *kgo.Client
	written   int
	acked     map[string][]record // by topic; from a transaction, only once it is committed
	consumed  int                 // the group has committed this many of acked["orders"]
}

func openClients(t *testing.T, brokers []*broker) *clients {
	c := &clients{T: t, acked: map[string][]record{}}
	for _, b := range brokers {
		c.seeds = append(c.seeds, b.Addr())
	}
	c.producer, c.backdated = c.open(), c.open(kgo.DisableIdempotentWrite())
	return c
}

// open returns a new client. Its producer is idempotent, and fails if the brokers have lost its records.
func (c *clients) open(more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(c.seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.StopProducerOnDataLossDetected(), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1), kgo.FetchMaxWait(200 * time.Millisecond),
		kgo.MetadataMinAge(100 * time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 200 * time.Millisecond }),
		kgo.RequestRetries(1000), kgo.RetryTimeout(testenv.Patience), kgo.WithContext(c.Context())}, more...)...)
	must(c.T, err)
	c.Cleanup(client.Close)
	return client
}

// admin returns a new client, which has no outdated metadata.
func (c *clients) admin() *kadm.Client { return kadm.NewClient(c.open()) }

func (c *clients) patiently() context.Context {
	ctx, cancel := context.WithTimeout(c.Context(), testenv.Patience)
	c.Cleanup(cancel)
	return ctx
}

// send writes a batch to each partition.
func (c *clients) send(producer *kgo.Client, topic string) (acked []record) {
	c.Helper()
	var batch []*kgo.Record
	for i := range int32(2 * partitions) {
		c.written++
		r := &kgo.Record{Topic: topic, Partition: i % partitions, Key: fmt.Append(nil, c.written%30), Value: fmt.Append(nil, c.written)}
		if producer == c.backdated {
			r.Key, r.Timestamp = append(r.Key, " old"...), time.Now().AddDate(0, -1, 0)
		}
		batch = append(batch, r)
	}
	// An idempotent producer does not give up a batch when its context ends.
	results := make(chan kgo.ProduceResults, 1)
	go func() { results <- producer.ProduceSync(c.Context(), batch...) }()
	select {
	case all := <-results:
		if err := all.FirstErr(); err != nil {
			c.Fatalf("write to %s: %v", topic, err)
		}
	case <-c.patiently().Done():
		c.Fatalf("no answer to a write to %s", topic)
	}
	for _, r := range batch {
		acked = append(acked, recordOf(r))
	}
	return acked
}

func (c *clients) write(producer *kgo.Client, topics ...string) {
	c.Helper()
	for _, topic := range topics {
		c.acked[topic] = append(c.acked[topic], c.send(producer, topic)...)
	}
}

// begin leaves a transaction open on payments.
func (c *clients) begin(id string) (*kgo.Client, []record) {
	c.Helper()
	producer := c.open(kgo.TransactionalID(id), kgo.TransactionTimeout(15*time.Minute))
	must(c.T, producer.BeginTransaction())
	return producer, c.send(producer, "payments")
}

func (c *clients) commit(producer *kgo.Client, pending []record) {
	c.Helper()
	must(c.T, producer.EndTransaction(c.patiently(), kgo.TryCommit))
	c.acked["payments"] = append(c.acked["payments"], pending...)
}

// ends returns the offset after the last record of each partition.
func ends(records []record) (next [partitions]int64) {
	for _, r := range records {
		next[r.Partition] = max(next[r.Partition], r.Offset+1)
	}
	return next
}

// expect reads up to the last wanted record of each partition, and compares. Of prices, it compares
// what compaction must keep.
func (c *clients) expect(consumer *kgo.Client, topic string, want []record) {
	c.Helper()
	var got []record
	for ctx, to := c.patiently(), ends(want); slices.ContainsFunc([]int{0, 1, 2}, func(p int) bool { return ends(got)[p] < to[p] }); {
		fetches := consumer.PollFetches(ctx)
		fetches.EachError(func(_ string, _ int32, err error) {
			// A member reports that it could not join while the brokers were down, and tries again.
			if _, ok := errors.AsType[*kgo.ErrGroupSession](err); !ok {
				c.Fatalf("%s: read up to %v of %v: %v", topic, ends(got), to, err)
			}
		})
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, recordOf(r)) })
	}
	kept := func(records []record) []record {
		records = slices.SortedFunc(slices.Values(records), func(a, b record) int {
			return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Offset, b.Offset))
		})
		if topic != "prices" {
			return records
		}
		latest := map[string]record{}
		for _, r := range records {
			latest[r.Key] = r
		}
		return slices.DeleteFunc(records, func(r record) bool { return latest[r.Key] != r })
	}
	if diff := gocmp.Diff(kept(want), kept(got)); diff != "" {
		c.Fatalf("%s (-acknowledged +read):\n%s", topic, diff)
	}
}

// readAll checks that a new read_committed consumer gets exactly what was acknowledged.
func (c *clients) readAll() {
	c.Helper()
	for _, topic := range slices.Sorted(maps.Keys(c.acked)) {
		consumer := c.open(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		c.expect(consumer, topic, c.acked[topic])
		consumer.Close()
		c.Logf("%s: %d acknowledged records", topic, len(c.acked[topic]))
	}
}

// consume has the group read and commit the orders that are new to it.
func (c *clients) consume() {
	c.Helper()
	if c.member == nil {
		c.member = c.open(kgo.ConsumerGroup(group), kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit(), kgo.SessionTimeout(10*time.Minute))
	}
	c.expect(c.member, "orders", c.acked["orders"][c.consumed:])
	must(c.T, c.member.CommitUncommittedOffsets(c.patiently()))
	c.consumed = len(c.acked["orders"])
}

func (c *clients) checkGroupOffsets() {
	c.Helper()
	offsets, err := c.admin().FetchOffsets(c.patiently(), group)
	must(c.T, err)
	for p, want := range ends(c.acked["orders"][:c.consumed]) {
		if got, _ := offsets.Lookup("orders", int32(p)); got.At != want {
			c.Fatalf("the group had committed offset %d of orders-%d, and now has %+v", want, p, got)
		}
	}
}
