//go:build unix

package rehearsal

import (
	"fmt"
	"io"
	"runtime"
	"syscall"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// usage is what the process has consumed so far.
type usage struct{ cpu, allocated, heap float64 }

func used(b *testing.B) usage {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return usage{float64(u.Utime.Nano() + u.Stime.Nano()), float64(m.TotalAlloc), float64(m.HeapAlloc)}
}

func collected(b *testing.B) usage {
	runtime.GC()
	return used(b)
}

func (u *usage) addSince(b *testing.B, start usage) {
	now := used(b)
	u.cpu, u.allocated = u.cpu+now.cpu-start.cpu, u.allocated+now.allocated-start.allocated
}

func (u usage) report(b *testing.B, name string, base usage) {
	b.ReportMetric(u.cpu/1e6/float64(b.N), "cpu-ms")
	b.ReportMetric(u.cpu/base.cpu, "cpu/"+name)
	b.ReportMetric(u.allocated/base.allocated, "alloc/"+name)
}

// BenchmarkBounds measures these bounds, for 100,000 partitions with three replicas on 20 brokers:
//   - Reassigning 10,000 partitions costs no more than loading the znodes and taking over.
//   - The heap is at most 1.2 KiB per replica.
//   - Stopping one broker, reading included, costs at most three times as much as doctor. The factor is
//     about 4.5 if the healthy partitions must be copied too, as for --after (see excerpt).
func BenchmarkBounds(b *testing.B) {
	for _, n := range []int{1_000, 10_000, 100_000} {
		b.Run(fmt.Sprint("move/", n), func(b *testing.B) { benchmarkMove(b, n) })
		b.Run(fmt.Sprint("stop/", n), func(b *testing.B) { benchmarkStop(b, n) })
	}
}

// large returns 20 brokers whose topics have ids, as in a running cluster.
func large(b *testing.B, partitions int) *zkmeta.Tree {
	return run(b, treetest.Large(20, partitions).Tree, Failover{}, Options{After: true}).After
}

// benchmarkMove compares moving a tenth of the partitions with loading and taking over the tree.
func benchmarkMove(b *testing.B, partitions int) {
	var moves Reassign
	for n := range partitions / 10 {
		id := func(i int) kafka.BrokerID { return kafka.BrokerID((n+i)%20 + 1) }
		moves.Moves = append(moves.Moves, plan(kafka.TopicPartition{Topic: fmt.Sprintf("t%06d", n/10), Partition: int32(n % 10)}, id(1), id(2), id(3)).Moves...)
	}
	empty := collected(b)
	tree := large(b, partitions)
	var takeover, change, full usage
	for b.Loop() {
		start := collected(b)
		r := run(b, tree, changeFunc(func(r *rehearsal) {
			takeover.addSince(b, start)
			start = collected(b)
			moves.rehearse(r)
			change.addSince(b, start)
			full = collected(b)
		}), Options{})
		if !*r.Accepted || len(r.Moves) != len(moves.Moves) {
			b.Fatal(r.Says)
		}
	}
	change.report(b, "takeover", takeover)
	b.ReportMetric((full.heap-empty.heap)/float64(3*partitions), "heap-B/replica")
}

// benchmarkStop compares the stop of a broker with doctor. Both read from a
// server in this process, whose work is included.
func benchmarkStop(b *testing.B, partitions int) {
	log := logrus.New()
	log.SetOutput(io.Discard)
	live, err := zkstore.DialReader(b.Context(), zkstore.Options{Servers: []string{treetest.Serve(b, large(b, partitions))},
		SessionTimeout: time.Minute, Log: log}, func(zkpaths.Notice) {})
	if err != nil {
		b.Fatal(err)
	}
	defer live.Close(b.Context())
	var examine, stop usage
	for b.Loop() {
		start := collected(b)
		if _, err := doctor.Check(b.Context(), live, doctor.Options{}); err != nil {
			b.Fatal(err)
		}
		examine.addSince(b, start)
		start = collected(b)
		tree, err := ReadTree(b.Context(), live)
		if err != nil {
			b.Fatal(err)
		}
		if r := run(b, tree, Stop{ids{3}}, Options{}); len(r.Moves) != 3*partitions/20 {
			b.Fatal(r.Says)
		}
		stop.addSince(b, start)
	}
	stop.report(b, "doctor", examine)
}
