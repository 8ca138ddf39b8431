package docker

import (
	"context"
	"strconv"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// newClient returns a client whose producer is idempotent and waits for all in-sync replicas.
func newClient(t *testing.T, bootstrap string, more ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(bootstrap), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(100*time.Millisecond), kgo.UnknownTopicRetries(-1))...)
	check(t, err)
	t.Cleanup(client.Close)
	return client
}

// numbered returns a record whose value is n.
func numbered(topic string, partition int32, n int) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: partition, Value: []byte(strconv.Itoa(n))}
}

// writeRecords writes the numbers below count to partition 0, and waits until all are acknowledged.
func writeRecords(t *testing.T, bootstrap, topic string, count int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	var records []*kgo.Record
	for n := range count {
		records = append(records, numbered(topic, 0, n))
	}
	check(t, newClient(t, bootstrap).ProduceSync(ctx, records...).FirstErr())
}

// checkRecords fails unless partition 0 begins with the numbers below count, each once and in order.
func checkRecords(t *testing.T, bootstrap, topic string, count int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	client := newClient(t, bootstrap, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}}))
	defer client.Close()
	for read := 0; read < count; {
		fetches := client.PollRecords(ctx, count-read)
		if ctx.Err() != nil {
			t.Fatalf("%s has %d of %d acknowledged records", topic, read, count)
		}
		for _, r := range fetches.Records() {
			if string(r.Value) != strconv.Itoa(read) {
				t.Fatalf("record %d of %s is %s", read, topic, r.Value)
			}
			read++
		}
	}
}
