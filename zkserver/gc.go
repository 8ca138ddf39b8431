package zkserver

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"sync/atomic"
)

// gcRoom returns how much garbage may accumulate beside a live heap of the given size.
// With a fixed percentage, small heaps are collected constantly and large ones double.
func gcRoom(live uint64) uint64 {
	const small, large = 12 << 20, 64 << 20
	return min(max(live/8, small), large)
}

// TuneGC paces the process's garbage collector by headroom in bytes instead of a
// percentage. Call it once, in a program that is only a server. room returns the headroom
// for a live heap size; nil suits a znode tree, which is cheap to collect. stop restores
// the former setting.
func TuneGC(room func(live uint64) uint64) (stop func()) {
	if room == nil {
		room = gcRoom
	}
	var stopped atomic.Bool
	var mu sync.Mutex // keeps a running tune from overwriting what stop has restored
	former := debug.SetGCPercent(400)
	last := 400
	live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	var tune func(*gcWatch)
	tune = func(w *gcWatch) {
		if stopped.Load() {
			return
		}
		metrics.Read(live)
		if n := live[0].Value.Uint64(); n > 0 {
			percent := int(math.Ceil(100 * float64(room(n)) / float64(n)))
			mu.Lock()
			if percent = min(percent, 800); !stopped.Load() && (percent < last*9/10 || percent > last*11/10) {
				last = percent
				debug.SetGCPercent(percent)
			}
			mu.Unlock()
		}
		runtime.SetFinalizer(w, tune) // again after the next collection
	}
	runtime.SetFinalizer(&gcWatch{}, tune)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		if stopped.CompareAndSwap(false, true) {
			debug.SetGCPercent(former)
		}
	}
}

// gcWatch is unreachable from the start, so its finalizer runs after each collection.
type gcWatch struct{ _ [32]byte }
