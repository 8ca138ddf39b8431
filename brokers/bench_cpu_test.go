//go:build unix

package brokers_test

import (
	"fmt"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// processorTime is what this process has used of the processor.
func processorTime(tb testing.TB) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		tb.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkLedger reports the processor time of brokers with a ledger, over that of brokers without one. Both
// get the same batches in turns, so that the machine's load hits them alike. With two clients, each batch needs a
// range of its own, and the ledger has to make room again and again. Run it with -benchtime 150x.
func BenchmarkLedger(b *testing.B) {
	for _, v := range []struct{ records, size, clients int }{{16, 1024, 1}, {16, 1024, 2}, {1, 100, 1}, {1, 100, 2}} {
		b.Run(fmt.Sprintf("batch=%dx%dB/clients=%d", v.records, v.size, v.clients), func(b *testing.B) {
			var runs [2]func(int)
			for i, ledger := range []*acked.Ledger{nil, acked.New(acked.MaxRanges, func(c acked.Change) { b.Error(c) })} {
				f := newFleetWith(b, 3, kafka.V3_9IV0, ledger)
				defer f.close()
				f.assign(b, 1, 6, 3)
				runs[i] = f.producer(b, 16, v.records, v.size, []string{"producer-1", "producer-2"}[:v.clients]...)
			}
			var ratios []float64
			var total [2]time.Duration
			for b.Loop() {
				var used [2]time.Duration
				for _, i := range []int{0, 1, 1, 0} {
					before := processorTime(b)
					runs[i](1200)
					used[i] += processorTime(b) - before
				}
				total[0], total[1] = total[0]+used[0], total[1]+used[1]
				ratios = append(ratios, used[1].Seconds()/used[0].Seconds())
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "median-ratio")
			b.ReportMetric(total[1].Seconds()/total[0].Seconds(), "total-ratio")
			b.ReportMetric(float64(total[0])/float64(2400*len(ratios)), "cpu-ns/batch")
		})
	}
}
