package zkstore_test

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

var seeds = flag.Uint64("seeds", 16, "number of seeds for watches; lists of writes take a third of it")

// eachSeed checks a property on a virtual clock. The seed fixes what is drawn,
// but not the order in which goroutines run.
func eachSeed(t *testing.T, n uint64, property func(*testing.T, *rand.Rand)) {
	for seed := range sampling.Seeds(n) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { property(t, rand.New(rand.NewPCG(seed, 0))) })
		})
	}
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// smallTree returns the paths of a tree with three levels.
func smallTree(roots int) []string {
	var paths []string
	for i := range roots {
		for _, below := range []string{"", "/a", "/b", "/a/c"} {
			paths = append(paths, fmt.Sprint("/n", i, below))
		}
	}
	return paths
}

func randomWrites(r *rand.Rand, paths []string, n int) []zkpaths.Write {
	writes := make([]zkpaths.Write, n)
	for i := range writes {
		writes[i] = zkpaths.Write{Op: pick(r, zkpaths.Create, zkpaths.Create, zkpaths.Set, zkpaths.Set, zkpaths.Delete, zkpaths.Check),
			Path: pick(r, paths...), Data: fmt.Append(nil, r.Int()), Version: pick[int32](r, -1, -1, -1, 0, 1)}
	}
	return writes
}

// A long list of writes, many of them refused, has the outcomes and leaves the
// tree that the same writes would one by one.
func TestLongListsOfWrites(t *testing.T) {
	eachSeed(t, *seeds/3, func(t *testing.T, r *rand.Rand) {
		opt := embedded(t, zkserver.Options{})
		opt.Batch, opt.InFlight = pick(r, 2, 7, 50, 500), pick(r, 2, 32)
		s := open(t, opt, nil)
		mustApply(t, s, zkpaths.Unfenced, create("/controller_epoch", ""))
		paths := smallTree(pick(r, 3, 20, 80))
		writes := randomWrites(r, paths, 1000)
		outs, err := s.Write(t.Context(), pick(r, 0, zkpaths.Unfenced), writes)
		if err != nil {
			t.Fatal(err)
		}
		m := model{"/": {}}
		for i, w := range writes {
			if want := m.apply(w); outs[i].Code != want.Code || outs[i].Version != want.Version {
				t.Fatalf("write %d, %+v: %+v, want %+v", i, w, outs[i], want)
			}
		}
		for i, n := range read(t, s, gets(paths, false)...) {
			if w := m[paths[i]]; (w != nil) != (n.Code == zkpaths.OK) || w != nil && (string(n.Data) != w.data || n.Stat.Version != w.version) {
				t.Fatalf("%s: %+v, want %+v", paths[i], n, w)
			}
		}
	})
}

// watcher remembers what it has read with a watch, until a notice outdates it.
type watcher struct {
	mu    sync.Mutex
	views map[zkpaths.Read]string
}

func (w *watcher) notify(n zkpaths.Notice) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if n.Type != zkpaths.NodeChildrenChanged {
		delete(w.views, watched(zkpaths.GetData, n.Path))
		delete(w.views, watched(zkpaths.Exists, n.Path))
	}
	if n.Type == zkpaths.NodeChildrenChanged || n.Type == zkpaths.NodeDeleted {
		delete(w.views, watched(zkpaths.GetChildren, n.Path))
	}
}

func view(r zkpaths.Read, n zkpaths.Node) string {
	if r.Op == zkpaths.GetChildren {
		return fmt.Sprint(n.Code, n.Children)
	}
	return fmt.Sprint(n.Code, n.Stat.Mzxid)
}

func (w *watcher) read(t *testing.T, s *zkstore.Session, reads []zkpaths.Read) {
	w.mu.Lock()
	for _, r := range reads {
		w.views[r] = "" // a notice may overtake the answer
	}
	w.mu.Unlock()
	nodes := read(t, s, reads...)
	w.mu.Lock()
	defer w.mu.Unlock()
	for i, r := range reads {
		if _, current := w.views[r]; current && (nodes[i].Code == zkpaths.OK || r.Op == zkpaths.Exists) {
			w.views[r] = view(r, nodes[i])
		} else {
			delete(w.views, r)
		}
	}
}

// check compares every view without a notice with what another client sees.
func (w *watcher) check(t *testing.T, other *zkstore.Session) {
	w.mu.Lock()
	views := maps.Clone(w.views)
	w.mu.Unlock()
	for r, old := range views {
		if now := view(r, read(t, other, zkpaths.Read{Op: r.Op, Path: r.Path})[0]); now != old {
			t.Fatalf("%+v was %s and is %s, without a notice", r, old, now)
		}
	}
}

// Whoever last read with a watch is notified of the next change, on either connection,
// wherever connections break and whatever a second client writes meanwhile.
func TestNoChangeIsMissed(t *testing.T) {
	eachSeed(t, *seeds, func(t *testing.T, r *rand.Rand) {
		opt := embedded(t, zkserver.Options{})
		opt.SessionTimeout, opt.Chroot = time.Minute, pick(r, "", "/kafka")
		var cuts network
		w := &watcher{views: map[zkpaths.Read]string{}}
		other, s, paths := open(t, opt, nil), open(t, cuts.carry(opt), w.notify), smallTree(4)
		for range 25 {
			left, odds, dice := r.IntN(5), pick(r, 2, 5, 12), rand.New(rand.NewPCG(r.Uint64(), 0))
			cuts.setStep(func() fault {
				if left == 0 || dice.IntN(odds) != 0 {
					return healthy
				}
				left--
				return broken
			})
			reads, writes := make([]zkpaths.Read, pick(r, 0, 1, 5, 30)), randomWrites(r, paths, 12)
			for i := range reads {
				reads[i] = watched(pick(r, zkpaths.GetData, zkpaths.Exists, zkpaths.GetChildren), pick(r, paths...))
			}
			var writer sync.WaitGroup
			writer.Go(func() {
				if _, err := other.Write(t.Context(), zkpaths.Unfenced, writes); err != nil {
					t.Error(err)
				}
			})
			w.read(t, s, reads)
			writer.Wait()
			time.Sleep(6 * time.Second) // virtual; longer than all pauses between attempts
			synctest.Wait()
			w.check(t, other)
		}
	})
}

// Wherever the set-up of either connection breaks, hangs or is abandoned, all
// connections are closed in the end.
func TestEveryConnectionIsClosed(t *testing.T) {
	for name, tc := range map[string]struct {
		fault   fault
		abandon bool
	}{"breaks": {broken, false}, "hangs": {silent, false}, "is abandoned": {healthy, true}, "hangs and is abandoned": {silent, true}} {
		for at, reached := int32(1), true; reached; at++ {
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				var steps atomic.Int32
				n := &network{step: func() fault {
					if steps.Add(1) != at {
						return healthy
					}
					if tc.abandon {
						cancel()
					}
					return tc.fault
				}}
				opt := n.carry(embedded(t, zkserver.Options{}))
				opt.Chroot, opt.Auth = "/kafka", digest("u:p")
				if s, err := zkstore.Dial(ctx, opt, func(zkpaths.Notice) {}); err == nil {
					s.Read(ctx, gets(smallTree(8), true)) // may fail
					s.Close(t.Context())
				}
				synctest.Wait()
				if open := n.open.Load(); open != 0 {
					t.Errorf("the set-up %s at step %d: %d connections stay open", name, at, open)
				}
				reached = steps.Load() >= at
				time.Sleep(time.Minute) // virtual; the library's timers run out
			})
		}
	}
}

// A dialer may deliver its connection when the caller has left.
func TestLateConnectionIsClosed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &network{step: func() fault { return silent }}
		opt := n.carry(embedded(t, zkserver.Options{}))
		opt.SessionTimeout, opt.ConnectTimeout = time.Hour, time.Millisecond
		dial := opt.Dialer
		opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			defer time.Sleep(5 * time.Second)
			return dial(ctx, network, addr)
		}
		if _, err := zkstore.Dial(t.Context(), opt, nil); err == nil {
			t.Fatal("a session without a connection")
		}
		time.Sleep(6 * time.Second) // virtual; before the server gives up on the handshake
		if open := n.open.Load(); open != 0 {
			t.Errorf("%d connections stay open", open)
		}
		time.Sleep(time.Hour)
	})
}
