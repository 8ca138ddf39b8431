package kfake

import (
	"bytes"
	"context"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

const (
	topic      = "orders"
	brokers    = 3
	partitions = 3
)

// A starter starts a cluster with the topic.
type starter func(context.Context) (bootstrap []string, stop func() error, err error)

func startOurs(ctx context.Context) ([]string, func() error, error) { return startZktest(ctx) }

func startZktest(ctx context.Context, more ...zktest.Option) ([]string, func() error, error) {
	c, err := zktest.NewCluster(ctx, append(more, zktest.Brokers(brokers), zktest.Release("3.9"), zktest.Topic(topic, partitions, brokers))...)
	if err != nil {
		return nil, nil, err
	}
	return c.Bootstrap(), c.Close, nil
}

func startKfake(context.Context) ([]string, func() error, error) {
	c, err := kfake.NewCluster(kfake.NumBrokers(brokers), kfake.SeedTopics(partitions, topic))
	if err != nil {
		return nil, nil, err
	}
	return c.ListenAddrs(), func() error { c.Close(); return nil }, nil
}

// BenchmarkFirstRecord measures from the start of a cluster until one record has been written and read.
// By default, a client lingers for 10 ms, and sends its metrics to kfake but not to us. Both hide the
// clusters' own times, so the lean client does neither.
func BenchmarkFirstRecord(b *testing.B) {
	b.Run("lean client", func(b *testing.B) { compare(b, startOurs, roundTrip, 1, lean) })
	b.Run("default client", func(b *testing.B) { compare(b, startOurs, roundTrip, 1, nil) })
}

// BenchmarkManyRecords is BenchmarkFirstRecord with 50,000 records and the lean client.
func BenchmarkManyRecords(b *testing.B) { compare(b, startOurs, roundTrip, 50_000, lean) }

var lean = []kgo.Opt{kgo.ProducerLinger(0), kgo.DisableClientMetrics()}

// A workload uses a new cluster, and returns how long that took.
type workload func(b *testing.B, start starter, records int, options []kgo.Opt) time.Duration

// compare runs both clusters in each round, in alternating order, and reports the medians.
func compare(b *testing.B, ours starter, run workload, records int, options []kgo.Opt) {
	starters := [2]starter{ours, startKfake}
	var millis [2][]float64
	var ratios []float64
	for round := 0; b.Loop(); round++ {
		for _, side := range []int{round % 2, 1 - round%2} {
			runtime.GC() // neither side pays for the other's garbage
			millis[side] = append(millis[side], run(b, starters[side], records, options).Seconds()*1000)
		}
		ratios = append(ratios, millis[0][round]/millis[1][round])
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median(millis[0]), "ours-ms")
	b.ReportMetric(median(millis[1]), "kfake-ms")
	b.ReportMetric(median(ratios), "ours/kfake")
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

// roundTrip returns how long it takes to start a cluster, write uncompressed records of 1 KiB with
// acks=all and idempotence, and read them.
func roundTrip(b *testing.B, start starter, records int, options []kgo.Opt) time.Duration {
	ctx, value := b.Context(), bytes.Repeat([]byte("x"), 1024)
	began := time.Now()
	bootstrap, stop, err := start(ctx)
	check(b, err)
	defer func() { check(b, stop()) }()
	options = append(slices.Clip(options), kgo.SeedBrokers(bootstrap...))
	client, err := kgo.NewClient(append(options, kgo.DefaultProduceTopic(topic), kgo.ProducerBatchCompression(kgo.NoCompression()))...)
	check(b, err)
	defer client.Close()
	produced := kgo.AbortingFirstErrPromise(client)
	for range records {
		client.Produce(ctx, kgo.SliceRecord(value), produced.Promise())
	}
	check(b, produced.Err())

	// A second client, as an application would have.
	consumer, err := kgo.NewClient(append(options, kgo.ConsumeTopics(topic))...)
	check(b, err)
	defer consumer.Close()
	for read := 0; read < records; {
		fetches := consumer.PollFetches(ctx)
		check(b, fetches.Err())
		read += fetches.NumRecords()
	}
	return time.Since(began)
}

func check(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
