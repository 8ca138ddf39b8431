package zktest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// BenchmarkStartZooKeeper measures a server's start and end.
func BenchmarkStartZooKeeper(b *testing.B) {
	for b.Loop() {
		z, err := zktest.NewZooKeeper()
		if err != nil {
			b.Fatal(err)
		}
		if err := z.Close(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkStartCluster measures the start of a cluster of three brokers with a
// topic of three partitions that are led, and its end.
func BenchmarkStartCluster(b *testing.B) {
	for name, options := range map[string][]zktest.Option{"sockets": nil, "memory": {zktest.InMemory()}} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				c, err := zktest.NewCluster(b.Context(), append(options, zktest.Topic("orders", 3, 2))...)
				if err != nil {
					b.Fatal(err)
				}
				b.StopTimer()
				if err := c.Close(); err != nil {
					b.Fatal(err)
				}
				b.StartTimer()
			}
		})
	}
}

// BenchmarkFirstRecord measures from the start of a cluster until every broker has
// shown its topic and one record is acknowledged with acks=all. It reports the
// distribution, and fails on an unknown topic. Run it with -benchtime 200x.
func BenchmarkFirstRecord(b *testing.B) {
	var took []time.Duration
	slow := 0
	for b.Loop() {
		d := firstRecord(b)
		took = append(took, d)
		if d > 100*time.Millisecond {
			slow++
		}
	}
	slices.Sort(took)
	for unit, percent := range map[string]int{"min-ms": 0, "p50-ms": 50, "p90-ms": 90, "p99-ms": 99, "max-ms": 100} {
		b.ReportMetric(took[(len(took)-1)*percent/100].Seconds()*1000, unit)
	}
	b.ReportMetric(float64(slow), "above-100ms")
}

func firstRecord(b *testing.B) time.Duration {
	begun := time.Now()
	c, err := zktest.NewCluster(b.Context(), zktest.Topic("cargo", 2, 2)) // StartCluster would keep all of them to the end
	check(b, err)
	defer c.Close()
	mustServe(b, c, "cargo", 2)
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(0))
	check(b, err)
	defer client.Close()
	check(b, client.ProduceSync(b.Context(), &kgo.Record{Topic: "cargo", Value: []byte("x")}).FirstErr())
	return time.Since(begun)
}

// BenchmarkReset measures Reset, and the start and end of a new fixture that it replaces.
func BenchmarkReset(b *testing.B) {
	options := []zktest.Option{zktest.Fixture(), zktest.Topic("orders", 3, 3)}
	shared := zktest.StartCluster(b, options...)
	var resets, starts time.Duration
	for b.Loop() {
		begun := time.Now()
		check(b, shared.Reset(b.Context()))
		resets += time.Since(begun)

		begun = time.Now()
		c, err := zktest.NewCluster(b.Context(), options...)
		check(b, err)
		check(b, c.Close())
		starts += time.Since(begun)
	}
	b.ReportMetric(resets.Seconds()*1000/float64(b.N), "reset-ms")
	b.ReportMetric(starts.Seconds()*1000/float64(b.N), "new-ms")
	b.ReportMetric(float64(resets)/float64(starts), "reset/new")
}
