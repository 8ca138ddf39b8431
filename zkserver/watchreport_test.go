package zkserver

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

// The running totals of wchs equal a full count after every kind of change.
func TestWatchTotals(t *testing.T) {
	r, tree, paths := rand.New(rand.NewPCG(sampling.Seed(1), 2)), NewTree(), []string{"/", "/a", "/a/b"}
	for step := range 5000 {
		who, kind, path := Watcher(r.IntN(3)), WatchKind(r.IntN(int(watchKinds))), paths[r.IntN(len(paths))]
		switch r.IntN(8) {
		case 0:
			tree.DropWatcher(who)
		case 1:
			tree.Unwatch(who, kind, path)
		case 2:
			tree.watches.fire([]nodeEvent{{kind: EventType(1 + r.IntN(4)), path: path}}, 1)
		default:
			tree.Watch(who, kind, path)
		}
		watches, watched, watchers := 0, map[string]bool{}, map[Watcher]bool{}
		tree.WatchedPaths(func(path string, all []Watcher) {
			for _, w := range all {
				if tree.Watches(w, DataWatch, path) || tree.Watches(w, PersistentWatch, path) || tree.Watches(w, RecursiveWatch, path) {
					watches, watched[path], watchers[w] = watches+1, true, true
				}
			}
		})
		if want := (dataWatches{watches, len(watched), len(watchers)}); tree.watches.onData != want {
			t.Fatalf("step %d: %+v, want %+v", step, tree.watches.onData, want)
		}
	}
}

func watchedServer(t testing.TB, watches int) *Server {
	s, err := New(Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	for i := range watches {
		s.tree.Watch(Watcher(i%10), DataWatch, fmt.Sprint("/n", i))
	}
	return s
}

// No word builds a list entry by entry while it holds the server's lock.
func TestWordsDoLittleUnderTheLock(t *testing.T) {
	s := watchedServer(t, 5000)
	s.mu.Lock()
	defer s.mu.Unlock()
	for word, answer := range s.words() {
		if n := testing.AllocsPerRun(3, func() { answer() }); n > 500 {
			t.Errorf("%s: %v allocations under the lock", word, n)
		}
	}
	finish := s.wchp()
	s.tree.DropWatcher(1)
	if n := strings.Count(finish(), "\t"); n != 5000 {
		t.Errorf("wchp lists %d watches: it read the tree without the lock", n)
	}
}
