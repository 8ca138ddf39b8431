package cli

import (
	"cmp"
	"fmt"
	"io"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// BenchmarkGenerateBounds compares generate with doctor on the same live tree. For 100,000 partitions
// on 100 brokers, --balance may take at most five times as long as doctor.
// The CPU time is that of the command's own process; the allocations are those of a second run in
// this one, with the server's.
func BenchmarkGenerateBounds(b *testing.B) {
	for _, racks := range []int{0, 4} {
		b.Run(fmt.Sprint(racks, "-racks"), func(b *testing.B) { benchmarkGenerate(b, racks) })
	}
}

func benchmarkGenerate(b *testing.B, racks int) {
	for _, n := range []int{1_000, 10_000, 100_000} {
		b.Run(strconv.Itoa(n), func(b *testing.B) {
			tree := treetest.Large(100, n)
			for i := range 150 {
				rack := ""
				if racks > 0 {
					rack = strconv.Itoa(i % racks)
				}
				tree.Broker(kafka.BrokerID(i+1), rack)
			}
			address := treetest.Serve(b, tree.Tree)
			measure := func(line string) (cpu, allocated float64) {
				args := append(strings.Fields(line), "--zookeeper", address, "--timeout", "5m")
				child := testenv.Command(b.Context(), "zkcontroller", args...)
				var before, after runtime.MemStats
				err := child.Run()
				runtime.ReadMemStats(&before)
				if err := cmp.Or(err, run(b.Context(), args, io.Discard)); err != nil {
					b.Fatal(line, err)
				}
				runtime.ReadMemStats(&after)
				return float64(child.ProcessState.UserTime() + child.ProcessState.SystemTime()), float64(after.TotalAlloc - before.TotalAlloc)
			}
			for b.Loop() {
				baseCPU, baseAllocated := measure("doctor --confirm 0 --probe=false")
				b.ReportMetric(baseCPU/1e6, "doctor-cpu-ms")
				for goal, value := range map[string]string{"decommission": "1", "balance": "replicas"} {
					cpu, allocated := measure("reassign generate --" + goal + " " + value)
					b.ReportMetric(cpu/1e6, goal+"-cpu-ms")
					b.ReportMetric(cpu/baseCPU, goal+"-cpu/doctor")
					b.ReportMetric(allocated/baseAllocated, goal+"-alloc/doctor")
				}
			}
		})
	}
}
