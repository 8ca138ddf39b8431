package cli

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// BenchmarkDoctor runs doctor and status as processes, for the bounds of
// spec/operator.md §0.4. The pause before the second look is left out.
func BenchmarkDoctor(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("peak memory is read from /proc")
	}
	for _, state := range []string{"healthy", "broker-down", "lagging"} {
		for _, n := range []int{1000, 10_000, 100_000} {
			b.Run(fmt.Sprint(state, "/", n), func(b *testing.B) {
				tree, file := doctorBenchTree(b, n, state), filepath.Join(b.TempDir(), "tree.jsonl")
				if err := snapshot.Save(b.Context(), file, tree, snapshot.Header{}); err != nil {
					b.Fatal(err)
				}
				address := treetest.Serve(b, tree)
				var status, live, saved toolCost
				for b.Loop() {
					status.add(b, "status", "--zookeeper", address)
					live.add(b, "doctor", "--confirm", "1ns", "--zookeeper", address)
					saved.add(b, "doctor", "--snapshot", file)
				}
				b.ReportMetric(live.wall*1e9/float64(b.N), "ns/op")
				b.ReportMetric(live.cpu*1e6/float64(b.N*n), "cpu-µs/partition")
				b.ReportMetric(live.wall/status.wall, "time/status")
				b.ReportMetric(live.cpu/status.cpu, "cpu/status")
				b.ReportMetric(live.peak/status.peak, "memory/status")
				b.ReportMetric(saved.wall/live.wall, "snapshot/live")
				b.ReportMetric(saved.cpu/live.cpu, "cpu-snapshot/live")
			})
		}
	}
}

// doctorBenchTree returns a cluster of 20 brokers. Unless it is healthy, the last is in no ISR.
func doctorBenchTree(b *testing.B, partitions int, state string) *zkmeta.Tree {
	const last = 20
	g := treetest.Large(last, partitions)
	c, err := zkmeta.Read(b.Context(), g.Tree)
	if err != nil {
		b.Fatal(err)
	}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			if isr := kafka.Without(p.Replicas, treetest.IDs{last}); state != "healthy" && len(isr) < len(p.Replicas) {
				g.State(t.Name, p.Partition, isr[0], isr...)
			}
		}
	}
	if state == "broker-down" {
		g.Delete(zkpaths.BrokerPath(last))
	}
	return g.Tree
}

// toolCost sums up runs of a command: seconds, and peak memory in kB.
type toolCost struct{ wall, cpu, peak float64 }

func (c *toolCost) add(b *testing.B, args ...string) {
	cmd, began := exec.Command("zkcontroller", append(args, "-o", "json")...), time.Now()
	if err := cmd.Start(); err != nil {
		b.Fatal(err)
	}
	// The child's rusage would include the peak of this process, which holds the tree.
	var peak float64
	for range time.Tick(time.Millisecond) {
		text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", cmd.Process.Pid))
		_, rest, _ := strings.Cut(string(text), "VmHWM:")
		if _, err := fmt.Sscan(rest, &peak); err != nil { // it has exited
			break
		}
	}
	if err := cmd.Wait(); err != nil && cmd.ProcessState.ExitCode() != 1 {
		b.Fatalf("%v: %v", args, err)
	}
	c.wall += time.Since(began).Seconds()
	c.cpu += (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
	c.peak += peak
}
