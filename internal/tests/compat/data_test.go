package compat

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// What fill stores, and the samples dev.zip, broker.zip and notes.zip have: records in two partitions, and a group's offset in the first.
const (
	topic, group        = "orders", "billing"
	records, committed  = 40, 7
	partitions, comment = 2, "stored with the offset"
)

func nthRecord(n int) *kgo.Record {
	return &kgo.Record{Topic: topic, Partition: int32(n % partitions), Offset: int64(n / partitions), Timestamp: time.UnixMilli(1.7e12 + int64(n)),
		Key: fmt.Append(nil, "key ", n), Value: bytes.Repeat(fmt.Append(nil, "value ", n), 20), Headers: []kgo.RecordHeader{{Key: "n", Value: fmt.Append(nil, n)}}}
}

func describe(r *kgo.Record) string {
	return fmt.Sprintf("%d@%d %d %s=%s %s", r.Partition, r.Offset, r.Timestamp.UnixMilli(), r.Key, r.Value, r.Headers)
}

func connect(t *testing.T, zk string, more ...kgo.Opt) (context.Context, *kgo.Client) {
	t.Helper()
	return connectTo(t, firstBroker(t, zk), more...)
}

func connectTo(t *testing.T, broker string, more ...kgo.Opt) (context.Context, *kgo.Client) {
	t.Helper()
	client, err := kgo.NewClient(append(more, kgo.SeedBrokers(broker), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1), kgo.ProducerLinger(0), kgo.FetchMaxWait(100*time.Millisecond))...)
	must(t, err)
	t.Cleanup(client.Close)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx, client
}

// fill creates the topic on the given replicas, produces the records and commits the offset.
func fill(t *testing.T, zk, replicas string) {
	t.Helper()
	ctx, client := connect(t, zk)
	awaitOutput(t, fmt.Sprintf("topics create --zookeeper %s --topic %s --replica-assignment %s,%[3]s --config retention.ms=-1 --config segment.bytes=1024", zk, topic, replicas), "")
	for n := range records {
		must(t, client.ProduceSync(ctx, nthRecord(n)).FirstErr())
	}
	var offsets kadm.Offsets
	offsets.Add(kadm.Offset{Topic: topic, At: committed, LeaderEpoch: -1, Metadata: comment})
	eventually(t, func() error { return kadm.NewClient(client).CommitAllOffsets(ctx, group, offsets) })
}

// readBack appends a record to each partition, and checks these and all that fill stored.
func readBack(t *testing.T, zk string) {
	t.Helper()
	ctx, client := connect(t, zk)
	awaitOutput(t, "topics describe -o json --topic "+topic+" --zookeeper "+zk, `"segment.bytes": "1024"`)
	must(t, client.ProduceSync(ctx, nthRecord(records), nthRecord(records+1)).FirstErr())
	client.AddConsumeTopics(topic)
	for next := [partitions]int{0, 1}; min(next[0], next[1]) < records+partitions; {
		fetches := client.PollFetches(ctx)
		must(t, fetches.Err())
		for _, r := range fetches.Records() {
			if got, want := describe(r), describe(nthRecord(next[r.Partition])); got != want {
				t.Fatalf("read %s\nwant %s", got, want)
			}
			next[r.Partition] += partitions
		}
	}
	offsets, err := kadm.NewClient(client).FetchOffsets(ctx, group)
	must(t, err)
	if got, _ := offsets.Lookup(topic, 0); got.At != committed || got.Metadata != comment {
		t.Errorf("the group's offset is %+v, want %d with %q", got, committed, comment)
	}
}

// brokerConfig writes a configuration under which the stored offset does not expire.
func brokerConfig(t *testing.T, more string) string {
	path := filepath.Join(t.TempDir(), "server.properties")
	must(t, os.WriteFile(path, []byte("offsets.topic.num.partitions=1\noffsets.topic.replication.factor=1\noffsets.retention.minutes=52560000\n"+more), 0o644))
	return path
}

func TestDataOfDev(t *testing.T) {
	testData(t, "dev", readBack, func(t *testing.T, dir, zk string) {
		start(t, "dev --brokers 2 --data-dir "+dir+" --listen "+zk+" --config "+brokerConfig(t, ""))
	})
}

func TestDataOfBrokerAndZooKeeper(t *testing.T) {
	testData(t, "broker", readBack, func(t *testing.T, dir, zk string) {
		start(t, "zookeeper --data-dir "+dir+"/zookeeper --listen "+zk)
		start(t, "broker --controller --zookeeper "+zk+" --config "+
			brokerConfig(t, "broker.id=1\ninter.broker.protocol.version=3.9\nlisteners=PLAINTEXT://"+freeAddress(t)+"\nlog.dirs="+dir+"/a,"+dir+"/b\n"))
	})
}

// transact writes one record in a transaction of its own.
func transact(ctx context.Context, t *testing.T, client *kgo.Client, value string, commit kgo.TransactionEndTry) {
	t.Helper()
	must(t, client.BeginTransaction())
	must(t, client.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte(value)}).FirstErr())
	must(t, client.EndTransaction(ctx, commit))
}

// TestDataOfTransactions opens folders with three transactions of one record each: "first", an aborted one, and "second".
func TestDataOfTransactions(t *testing.T) {
	check := func(t *testing.T, zk string) {
		ctx, client := connect(t, zk, kgo.TransactionalID("writer"), kgo.FetchIsolationLevel(kgo.ReadCommitted()))
		transact(ctx, t, client, "new", kgo.TryCommit)
		client.AddConsumeTopics(topic)
		var values []string
		for !slices.Contains(values, "new") {
			fetches := client.PollFetches(ctx)
			must(t, fetches.Err())
			for _, r := range fetches.Records() {
				values = append(values, string(r.Value))
			}
		}
		if want := []string{"first", "second", "new"}; !slices.Equal(values, want) {
			t.Errorf("the committed records are %q, want %q", values, want)
		}
	}
	testData(t, "transactions", check, func(t *testing.T, dir, zk string) {
		start(t, "dev --brokers 1 --profile 3.9 --data-dir "+dir+" --listen "+zk+" --config "+brokerConfig(t,
			"transaction.state.log.num.partitions=1\ntransaction.state.log.replication.factor=1\ntransaction.state.log.min.isr=1\n"))
	})
}

// testData starts servers on a copy of each release's folder. The folders are kept
// as archives, because ZooKeeper pads its log with zeros.
func testData(t *testing.T, name string, check func(t *testing.T, zk string), serve func(t *testing.T, dir, zk string)) {
	t.Parallel()
	for _, path := range samples(t, name+".zip") {
		t.Run(name+"-"+releaseOf(path)+".zip", func(t *testing.T) {
			t.Parallel()
			dir, zk := unpack(t, path), freeAddress(t)
			serve(t, dir, zk)
			check(t, zk)
		})
	}
}
