package zkserver

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
)

// The tables notify the same watchers in the same order as one list of all watches would,
// while their numbers are reused and their paths are moved.
func TestWatchTablesAgainstList(t *testing.T) {
	type entry struct {
		who  Watcher
		kind WatchKind
		path string
	}
	var list []entry
	r, tree := rand.New(rand.NewPCG(sampling.Seed(3), 4)), NewTree()
	tree.watches.arena.spare = 0
	for step := range 10_000 {
		e := entry{Watcher(r.IntN(5)), WatchKind(r.IntN(3)), fmt.Sprintf("/%0200d", r.IntN(60))}
		switch n := r.IntN(100); {
		case n == 0:
			tree.DropWatcher(e.who)
			list = slices.DeleteFunc(list, func(o entry) bool { return o.who == e.who })
		case n < 30:
			if removed := tree.Unwatch(e.who, e.kind, e.path) == OK; removed != slices.Contains(list, e) {
				t.Fatalf("step %d: removed is %v", step, removed)
			}
			list = slices.DeleteFunc(list, func(o entry) bool { return o == e })
		case n < 60:
			var got, want []Watcher
			for _, f := range tree.watches.fire([]nodeEvent{{kind: EventDeleted, path: e.path}}, 1) {
				got = append(got, f.Watcher)
			}
			for kind := range watchKinds {
				for _, o := range list {
					if o.kind == kind && o.path == e.path && !slices.Contains(want, o.who) {
						want = append(want, o.who)
					}
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("step %d: notified %v, want %v", step, got, want)
			}
			list = slices.DeleteFunc(list, func(o entry) bool { return o.path == e.path && o.kind != PersistentWatch })
		default:
			if tree.Watch(e.who, e.kind, e.path); !slices.Contains(list, e) {
				list = append(list, e)
			}
		}
		if x := &tree.watches.arena; tree.watches.count != len(list) || x.size > x.live+x.live/waste+pageSize {
			t.Fatalf("step %d: %d watches, want %d; %d of %d bytes are in use", step, tree.watches.count, len(list), x.live, x.size)
		}
	}
}

func TestManyWatchesGoInPieces(t *testing.T) {
	s := serverFor(t, Options{})
	c := dial(t, s, time.Minute)
	for i := range 2*watchPiece + 5 {
		c.do(zkwire.OpExists, watchBody(fmt.Sprint("/n", i)))
	}
	s.Look(func(tree *Tree) {
		s.drop(s.sessions[c.session].conn)
		if n := tree.watches.count; n != watchPiece+5 {
			t.Errorf("%d watches are left after one piece", n)
		}
	})
	s.Close() // waits for the connection's goroutine
	if watches, paths, watchers := s.tree.CountWatches(); watches+paths+watchers != 0 {
		t.Errorf("%d watches of %d watchers are left on %d paths", watches, watchers, paths)
	}
}

func TestWatchesThatAreGoingAreNotListed(t *testing.T) {
	s := watchedServer(t, 100)
	s.Look(func(tree *Tree) {
		tree.watches.drop(1, 3)
		if n := strings.Count(s.wchc()(), "\t"); n != 90 {
			t.Errorf("wchc lists %d watches, want 90", n)
		}
	})
}
