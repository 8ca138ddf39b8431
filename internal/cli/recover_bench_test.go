package cli

import (
	"bufio"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// BenchmarkRecoverScan compares a scan with --verify=false of 100 partitions of 200 records with one of ten times
// the records, and one of ten times the partitions.
func BenchmarkRecoverScan(b *testing.B) {
	for _, end := range []string{"shutdown", "kill"} {
		b.Run(end, func(b *testing.B) {
			dirs := []string{leaveLogs(b, 100, 200, end), leaveLogs(b, 100, 2000, end), leaveLogs(b, 1000, 200, end)}
			var times, bytes [3][]float64
			for b.Loop() {
				for i, dir := range dirs {
					var before, after runtime.MemStats
					runtime.GC()
					runtime.ReadMemStats(&before)
					begin := time.Now()
					_, err := logscan.Read(b.Context(), []string{dir}, logscan.Options{})
					times[i] = append(times[i], time.Since(begin).Seconds())
					runtime.ReadMemStats(&after)
					bytes[i] = append(bytes[i], float64(after.TotalAlloc-before.TotalAlloc))
					orFatal(b, err)
				}
			}
			median := func(v []float64) float64 { return slices.Sorted(slices.Values(v))[len(v)/2] }
			records, partitions, memory := median(times[1])/median(times[0]), median(times[2])/median(times[0]), median(bytes[2])/median(bytes[0])
			b.ReportMetric(median(times[2])*1000, "ms/1000-partitions")
			b.ReportMetric(records, "x-time/10x-records")
			b.ReportMetric(partitions, "x-time/10x-partitions")
			b.ReportMetric(memory, "x-memory/10x-partitions")
			if records >= 2 || partitions > 13 || memory > 13 {
				b.Errorf("the ratios %.1f, %.1f and %.1f exceed 2, 13 and 13", records, partitions, memory)
			}
		})
	}
}

// leaveLogs returns the log directory of an emulated broker. It writes its indexes with each
// checkpoint, so a kill leaves the five records after the last one without entries.
func leaveLogs(b *testing.B, partitions, records int, end string) string {
	root := b.TempDir()
	dir := filepath.Join(root, "broker-1")
	dev := testenv.Command(b.Context(), "zkcontroller", "dev", "--data-dir", root, "--brokers", "1", "--profile", "3.9", "--topic", fmt.Sprintf("t:%d:1", partitions))
	out, err := dev.StdoutPipe()
	orFatal(b, err)
	orFatal(b, dev.Start())
	var address string
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.HasPrefix(lines.Text(), "Ready in "); {
		if rest, ok := strings.CutPrefix(lines.Text(), "Brokers "); ok {
			address = strings.TrimSpace(rest)
		}
	}
	client, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ProducerBatchCompression(kgo.NoCompression()))
	orFatal(b, err)
	defer client.Close()
	produce := func(n int) {
		for range n {
			var round []*kgo.Record
			for p := range partitions {
				round = append(round, &kgo.Record{Topic: "t", Partition: int32(p), Value: make([]byte, 200)})
			}
			orFatal(b, client.ProduceSync(b.Context(), round...).FirstErr())
		}
	}
	produce(records - 5)
	testenv.Eventually(b, "a checkpoint", func() bool {
		marks, err := commitlog.ReadOffsets(filepath.Join(dir, commitlog.HighWatermarkFile))
		return err == nil && len(marks) == partitions && slices.Min(slices.Collect(maps.Values(marks))) == int64(records-5)
	})
	produce(5)
	orFatal(b, dev.Process.Signal(map[string]os.Signal{"shutdown": os.Interrupt, "kill": os.Kill}[end]))
	_ = dev.Wait() // the scan shows how it ended
	s, err := logscan.Read(b.Context(), []string{dir}, logscan.Options{})
	orFatal(b, err)
	if len(s.Replicas) != partitions || s.Replicas[0].End != int64(records) || (s.Unverified > 0) != (end == "kill") {
		b.Fatalf("%d replicas, %d unverified, the first %+v", len(s.Replicas), s.Unverified, s.Replicas[0])
	}
	return dir
}

func orFatal(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}
