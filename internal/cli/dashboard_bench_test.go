package cli

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// watchedTree is a ZooKeeper with six brokers' worth of partitions, and a session that writes to it.
type watchedTree struct {
	b       *testing.B
	address string
	cluster *zkmeta.Cluster // as it was at first
	session *zkstore.Session
}

func newWatchedTree(b *testing.B, partitions int) *watchedTree {
	tree := treetest.Large(6, partitions).Tree
	w := &watchedTree{b: b, address: treetest.Serve(b, tree)}
	var err error
	if w.cluster, err = zkmeta.Read(b.Context(), tree); err == nil {
		w.session, err = zkstore.Dial(b.Context(), zkstore.Options{Servers: []string{w.address}, Log: logging.Discard(logrus.InfoLevel)}, func(zkpaths.Notice) {})
	}
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = w.session.Close(context.Background()) })
	return w
}

// dashboard starts the command as a process, and waits until it has read the cluster.
func (w *watchedTree) dashboard(program string) (d dashboardClient, pid int) {
	cmd := testenv.Command(w.b.Context(), program, "dashboard", "--zookeeper", w.address)
	d = printedDashboard(w.b, serveAsProcess(w.b, cmd))
	d.await("/api/v1/cluster", "are led and in sync")
	return d, cmd.Process.Pid
}

func (w *watchedTree) write(writes ...zkpaths.Write) {
	out, err := w.session.Write(w.b.Context(), zkpaths.Unfenced, writes)
	if err != nil || slices.ContainsFunc(out, func(o zkpaths.Outcome) bool { return !o.OK() }) {
		w.b.Fatalf("a write has failed: %v", err)
	}
}

// without returns the write that takes brokers out of the first ISR of a partition.
func (w *watchedTree) without(tp kafka.TopicPartition, ids ...kafka.BrokerID) zkpaths.Write {
	l := w.cluster.Partition(tp).State.Payload
	l.ISR = kafka.Without(l.ISR, ids)
	l.Leader, l.LeaderEpoch = l.ISR[0], l.LeaderEpoch+1
	return zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.PartitionStatePath(tp), Data: zkpaths.EncodePartitionState(l), Version: zkpaths.AnyVersion}
}

// kill writes what the death of a broker leads to, and returns how many partitions it had.
func (w *watchedTree) kill(id kafka.BrokerID) int {
	writes := []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.BrokerPath(id), Version: zkpaths.AnyVersion}}
	for _, t := range w.cluster.Topics {
		for _, p := range t.Partitions {
			if slices.Contains(p.Replicas, id) {
				writes = append(writes, w.without(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}, id))
			}
		}
	}
	w.write(writes...)
	return len(writes) - 1
}

// reportBounded reports the median and the worst of some times, and fails if the median exceeds the bound.
func reportBounded(b *testing.B, name string, times []time.Duration, bound time.Duration) {
	slices.Sort(times)
	median := times[len(times)/2]
	b.ReportMetric(median.Seconds()*1000, "ms-"+name)
	b.ReportMetric(times[len(times)-1].Seconds()*1000, "ms-"+name+"-worst")
	if median > bound {
		b.Errorf("%s: %v, the bound is %v", name, median, bound)
	}
}

// The time to serve the first page, warm and for the first time after a change, and from a write to that page.
func BenchmarkDashboardPage(b *testing.B) {
	program := built(b)
	for _, size := range []struct {
		partitions int
		bound      time.Duration
	}{{10_000, 100 * time.Millisecond}, {100_000, 300 * time.Millisecond}} {
		b.Run(fmt.Sprint(size.partitions), func(b *testing.B) {
			w := newWatchedTree(b, size.partitions)
			d, _ := w.dashboard(program)
			serve := func() (took time.Duration, well bool) {
				began := time.Now()
				page := d.want("GET /", http.StatusOK, `id="map"`)
				return time.Since(began), strings.Contains(page, "are led and in sync")
			}
			var warm, changed, visible []time.Duration
			for b.Loop() {
				took, wasWell := serve()
				warm = append(warm, took)
				write := w.without(kafka.TopicPartition{Topic: "t000000"})
				if wasWell {
					write = w.without(kafka.TopicPartition{Topic: "t000000"}, 2)
				}
				began := time.Now()
				w.write(write)
				for well := wasWell; well == wasWell; took, well = serve() {
					if time.Since(began) > time.Minute {
						b.Fatal("the change does not appear")
					}
				}
				changed, visible = append(changed, took), append(visible, time.Since(began))
			}
			reportBounded(b, "warm", warm, size.bound)
			reportBounded(b, "changed", changed, size.bound)
			reportBounded(b, "write-to-page", visible, 200*time.Millisecond)
		})
	}
}

// The peak memory of the dashboard over that of status, with pages loaded, and after a broker's death.
func BenchmarkDashboardMemory(b *testing.B) {
	if runtime.GOOS != "linux" {
		b.Skip("peak memory is read from /proc")
	}
	program := built(b)
	b.Setenv("PATH", filepath.Dir(program)) // toolCost runs the first that it finds
	var status toolCost
	var loaded, dead float64
	for b.Loop() {
		w := newWatchedTree(b, 100_000)
		status.add(b, "status", "--zookeeper", w.address)
		d, pid := w.dashboard(program)
		loaded += d.peakAfterPages(pid)
		d.await("/api/v1/cluster", fmt.Sprintf(`"under-replicated":%d`, w.kill(2)))
		d.await("/", `id="findings"`)
		dead += d.peakAfterPages(pid)
	}
	b.ReportMetric(status.peak/1024/float64(b.N), "MiB-status")
	b.ReportMetric(loaded/status.peak, "loaded/status")
	b.ReportMetric(dead/status.peak, "after-death/status")
	if dead > 3*status.peak {
		b.Errorf("the dashboard needs %.2f times the memory of status, %.2f before the death; the bound is 3", dead/status.peak, loaded/status.peak)
	}
}

// peakAfterPages loads each view twenty times, and returns the peak memory of the process in kB.
func (d dashboardClient) peakAfterPages(pid int) (peak float64) {
	for range 20 {
		for _, path := range []string{"/", "/dense.png", "/partitions?filter=99", "/partition/t000000-0", "/timeline", "/znodes/brokers/topics", "/api/v1/cluster"} {
			d.want("GET "+path, http.StatusOK, "")
		}
	}
	text, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	_, rest, _ := strings.Cut(string(text), "VmHWM:")
	if _, err := fmt.Sscan(rest, &peak); err != nil {
		d.t.Fatalf("read the peak memory: %v", err)
	}
	return peak
}
