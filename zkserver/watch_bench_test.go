package zkserver

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"runtime"
	"runtime/debug"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// watchRig is a server with nodes like those of topics, and a client that can watch them all.
type watchRig struct {
	s        *Server
	nc       net.Conn
	nodes    int
	requests []byte
	answers  int // bytes
}

func newWatchRig(b *testing.B, nodes int, op int32, o Options) *watchRig {
	o.FourLetterWords = []string{"*"}
	s, err := New(o)
	if err != nil {
		b.Fatal(err)
	}
	r := &watchRig{s: s, nc: benchConn(b, s, true), nodes: nodes}
	paths := make([]string, nodes)
	s.Look(func(t *Tree) {
		t.Restore(Saved{Path: "/brokers"})
		t.Restore(Saved{Path: "/brokers/topics"})
		for i := range nodes {
			paths[i] = fmt.Sprint("/brokers/topics/topic-", i)
			if err := t.Restore(Saved{Path: paths[i], Data: []byte("{}")}); err != nil {
				b.Fatal(err)
			}
		}
	})
	r.encode(op, paths)
	runtime.GC()
	return r
}

// encode prepares a getData for each path, or a setWatches for each thousand.
func (r *watchRig) encode(op int32, paths []string) {
	add := func(body []byte, answer int) {
		r.requests = append(r.requests, framed(append(zkwire.RequestHeader{Op: op}.Append(nil), body...))...)
		r.answers += 4 + 16 + answer
	}
	if op == zkwire.OpSetWatches {
		for some := range slices.Chunk(paths, 1000) {
			add((&zkwire.SetWatches{Data: some}).Append(nil), 0)
		}
		return
	}
	for _, path := range paths {
		add(watchBody(path), 4+len("{}")+zkwire.StatSize)
	}
}

func (r *watchRig) watches() (n int) {
	r.s.Look(func(t *Tree) { n = t.watches.count })
	return n
}

// arm sets a watch on every node.
func (r *watchRig) arm(b *testing.B) {
	go r.nc.Write(r.requests)
	in := bufio.NewReaderSize(r.nc, 64<<10)
	if _, err := in.Discard(r.answers); err != nil || r.watches() != r.nodes {
		b.Fatalf("%d of %d watches: %v", r.watches(), r.nodes, err)
	}
}

func (r *watchRig) ask(b *testing.B, word string) {
	nc, err := r.s.Dial(b.Context(), "", "")
	if err != nil {
		b.Fatal(err)
	}
	defer nc.Close()
	nc.Write([]byte(word))
	if n, err := io.Copy(io.Discard, nc); n == 0 || err != nil {
		b.Fatalf("%s: %d bytes, %v", word, n, err)
	}
}

// BenchmarkArmWatches compares setting a million watches over TCP with setting 100 000, each
// on a new server, and with the garbage collector set as in the command.
func BenchmarkArmWatches(b *testing.B) {
	defer TuneGC(nil)()
	b.Run("getData", func(b *testing.B) { benchmarkArm(b, zkwire.OpGetData) })
	b.Run("setWatches", func(b *testing.B) { benchmarkArm(b, zkwire.OpSetWatches) })
}

func benchmarkArm(b *testing.B, op int32) {
	var heap uint64
	arm := func(nodes int) time.Duration {
		r := newWatchRig(b, nodes, op, Options{})
		defer r.s.Close()
		before := liveHeap()
		debug.FreeOSMemory() // or the small runs would find memory that the large one has touched
		start := time.Now()
		r.arm(b)
		took := time.Since(start)
		heap = liveHeap() - before
		runtime.KeepAlive(r)
		return took
	}
	var small, large time.Duration
	for b.Loop() {
		small += (arm(100_000) + arm(100_000) + arm(100_000)) / 3
		large += arm(1_000_000)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(small.Seconds()*1000/float64(b.N), "ms/100k")
	b.ReportMetric(large.Seconds()*1000/float64(b.N), "ms/million")
	b.ReportMetric(float64(large)/float64(small), "times")
	b.ReportMetric(float64(heap)/1e6, "B/watch")
}

// longestWait returns how long the slowest of a client's pings took while work ran.
func longestWait(b *testing.B, nc net.Conn, work func()) time.Duration {
	stop, longest := make(chan struct{}), make(chan time.Duration, 1)
	go func() {
		var most time.Duration
		defer func() { longest <- most }()
		for ping := framed(zkwire.RequestHeader{Op: zkwire.OpPing}.Append(nil)); ; {
			start := time.Now()
			nc.Write(ping)
			if _, err := zkwire.ReadFrame(nc, nil, 100); err != nil {
				b.Error(err)
				return
			}
			most = max(most, time.Since(start))
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Microsecond):
			}
		}
	}()
	work()
	close(stop)
	return <-longest
}

// BenchmarkBesideWatches measures the longest wait of another client, in milliseconds, during
// all that has to do with a million watches on a million nodes.
func BenchmarkBesideWatches(b *testing.B) {
	defer TuneGC(nil)()
	longest := map[string]time.Duration{}
	for b.Loop() {
		r := newWatchRig(b, 1_000_000, zkwire.OpGetData, Options{DataDir: b.TempDir(), NoForceSync: true})
		other := benchConn(b, r.s, true)
		during := func(name string, work func()) { longest[name] = max(longest[name], longestWait(b, other, work)) }
		during("arm", func() { r.arm(b) })
		for _, word := range []string{"wchs", "mntr", "cons", "dump", "wchp", "wchc"} {
			during(word, func() { r.ask(b, word) })
		}
		during("snapshot", func() {
			if err := r.s.snapshot(); err != nil {
				b.Error(err)
			}
		})
		during("close", func() {
			r.nc.Write(framed(zkwire.RequestHeader{Op: zkwire.OpCloseSession}.Append(nil)))
			for r.watches() > 0 {
				time.Sleep(time.Millisecond)
			}
		})
		r.s.Close()
	}
	b.ReportMetric(0, "ns/op")
	for name, d := range longest {
		b.ReportMetric(d.Seconds()*1000, "ms/"+name)
	}
}
