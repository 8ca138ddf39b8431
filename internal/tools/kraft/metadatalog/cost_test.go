package metadatalog

import (
	"fmt"
	"runtime"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
)

// largeComparison returns a function that reads and compares a tree and the log of its copy.
func largeComparison(t testing.TB, partitions int) func() {
	tree := krafttest.Large(20, partitions)
	parts, offset := [][]byte{encodeBatch(0, encode(23))}, 1
	for _, topic := range must(zkmeta.Read(t.Context(), tree)).Topics {
		values := [][]byte{encodeTopic(topic.Name)}
		for _, p := range topic.Partitions {
			s := p.State.Payload
			values = append(values, encode(3, p.Partition, topic.Payload.ID, p.Replicas, s.ISR, p.Removing, p.Adding,
				int32(s.Leader), s.LeaderEpoch, s.ZKVersion))
		}
		parts = append(parts, encodeBatch(offset, values...))
		offset += len(values)
	}
	dir := writeLog(t.TempDir(), append(parts, encodeBatch(offset, encode(24)))...)
	return func() {
		log := must(Read(t.Context(), dir, End))
		if d := Compare("", must(FromTree(t.Context(), tree)), log.Image); d != nil || log.Records["PARTITION_RECORD"] != partitions {
			t.Fatalf("%d differences, records %v", len(d), log.Records)
		}
	}
}

func TestAllocationIsLinear(t *testing.T) {
	perPartition := func(n int) uint64 {
		run := largeComparison(t, n)
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		run()
		runtime.ReadMemStats(&after)
		return (after.TotalAlloc - before.TotalAlloc) / uint64(n)
	}
	if small, large := perPartition(500), perPartition(5000); large > 2*small {
		t.Errorf("bytes per partition grow from %d to %d", small, large)
	}
}

func BenchmarkReadAndCompare(b *testing.B) {
	for _, n := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			run := largeComparison(b, n)
			b.ReportAllocs()
			for b.Loop() {
				run()
			}
			b.ReportMetric(float64(b.Elapsed())/float64(b.N*n), "ns/partition")
		})
	}
}
