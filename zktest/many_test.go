package zktest_test

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

// BenchmarkManyBrokers reports the peak resident memory of a process with 900 brokers: after their
// start, and after topics with one and then ten leaders on each have replicated a record in every
// partition. The producer is included. A process has one peak, so use -benchtime 1x.
func BenchmarkManyBrokers(b *testing.B) {
	for b.Loop() {
		c, err := zktest.NewCluster(b.Context(), zktest.Brokers(900))
		check(b, err)
		b.ReportMetric(peakMB(b), "MB-started")
		client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()[0]), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		check(b, err)
		for _, partitions := range []int{900, 9000} {
			topic := fmt.Sprint("cargo-", partitions)
			check(b, c.CreateTopic(b.Context(), topic, partitions, 3))
			var records []*kgo.Record
			for p := range int32(partitions) {
				records = append(records, &kgo.Record{Topic: topic, Partition: p, Value: make([]byte, 1024)})
			}
			check(b, client.ProduceSync(b.Context(), records...).FirstErr())
			b.ReportMetric(peakMB(b), fmt.Sprintf("MB-%d-partitions", partitions))
		}
		client.Close()
		check(b, c.Close())
	}
}

func peakMB(b *testing.B) float64 {
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		b.Skip("needs /proc: ", err)
	}
	_, rest, _ := bytes.Cut(status, []byte("VmHWM:"))
	var kiB float64
	_, err = fmt.Sscan(string(rest), &kiB)
	check(b, err)
	return kiB * 1024 / 1e6
}
