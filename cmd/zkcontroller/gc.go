package main

import (
	"os"
	"runtime/metrics"

	"github.com/zkcontroller/zkcontroller/zkserver"
)

// tuneBrokers lets the garbage collector of a process that is emulated brokers
// and nothing else go by a room in bytes. GOGC, if it is set, is somebody's wish.
func tuneBrokers() (stop func()) { return tuneGC(brokersRoom) }

// tuneCluster is the same for a process that has ZooKeeper and the controller too.
func tuneCluster() (stop func()) {
	scannable := []metrics.Sample{{Name: "/gc/scan/heap:bytes"}}
	return tuneGC(func(live uint64) uint64 {
		metrics.Read(scannable)
		return clusterRoom(live, scannable[0].Value.Uint64())
	})
}

func tuneGC(room func(live uint64) uint64) (stop func()) {
	if os.Getenv("GOGC") != "" {
		return func() {}
	}
	return zkserver.TuneGC(room)
}

// brokersRoom is how much garbage may gather beside what lives. Twice the size,
// as GOGC=100 has it, is a waste when most of what lives are records, which are
// not searched for pointers; with very many partitions a collection takes some
// tenths of a second, so there it is a quarter.
func brokersRoom(live uint64) uint64 {
	const small, large = 4 << 20, 96 << 20
	return min(max(live/4, small), large)
}

// clusterRoom grows with the part of the heap that has pointers. A collection costs
// as much as that part is large, so with a bounded room the cost of creating or
// deleting partitions would grow with the square of their number.
func clusterRoom(live, scannable uint64) uint64 {
	// Up to cached bytes, a collection runs from the processor's caches. Beyond, each
	// byte costs it more, so the room catches up with the heap and stays ahead of it.
	const cached, ahead = 16 << 20, 48 << 20
	scanned := max(min(scannable, live), cached)
	return max(brokersRoom(live), min(4*(scanned-cached), scanned+ahead))
}
