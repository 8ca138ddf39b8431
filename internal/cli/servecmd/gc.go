package servecmd

import (
	"os"
	"runtime/metrics"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/zkserver"
)

// tuneBrokers sets the GC headroom for a process that runs only brokers, unless GOGC is set.
// Without records every collection scans the whole heap, so collections are made rarer.
func tuneBrokers(records bool) (stop func()) {
	if records {
		return tuneGC(brokersHeadroom)
	}
	return tuneGC(func(live uint64) uint64 { return max(brokersHeadroom(live), min(2*live, 160<<20)) })
}

const loadingHeadroom = 48 << 20

// tuneCluster is the same for a process that has ZooKeeper and the controller too. While
// loading is set the heap grows from nothing, and a small headroom would have it scanned again
// for every few hundred logs.
func tuneCluster(loading *atomic.Bool) (stop func()) {
	scannable := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}}
	return tuneGC(func(live uint64) uint64 {
		metrics.Read(scannable)
		room := clusterHeadroom(live, scannable[0].Value.Uint64())
		if loading.Load() {
			return max(room, loadingHeadroom)
		}
		return room
	})
}

func tuneGC(room func(live uint64) uint64) (stop func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	return zkserver.TuneGC(room)
}

// brokersHeadroom returns how many bytes of garbage may accumulate: a quarter of the live heap,
// within bounds. GOGC=100 would waste memory, since most of the heap is records, which are not
// scanned for pointers.
func brokersHeadroom(live uint64) uint64 {
	const small, large = 4 << 20, 96 << 20
	return min(max(live/4, small), large)
}

// clusterHeadroom returns a headroom that grows with the scannable heap, as the cost of a
// collection does. With a fixed bound, creating or deleting partitions would take quadratic
// time.
func clusterHeadroom(live, scannable uint64) uint64 {
	// Up to cached bytes, the heap fits into the CPU caches. Beyond that each byte costs more to
	// scan, so the headroom grows faster until it exceeds the heap.
	const cached, ahead = 16 << 20, 48 << 20
	scanned := max(min(scannable, live), cached)
	return max(brokersHeadroom(live), min(4*(scanned-cached), scanned+ahead))
}
