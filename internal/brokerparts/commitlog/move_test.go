package commitlog

import (
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// A moved log knows after a restart what its batches do not tell: a producer whose records are
// deleted, and an end above its last batch. So it does with a copy that was closed in between.
func TestMoveKeepsState(t *testing.T) {
	for _, gap := range []bool{false, true} {
		o, target := Options{SegmentBytes: 150}, t.TempDir()
		open := func(dir string) *Log {
			l, err := Open(dir, o)
			must(t, err)
			return l
		}
		current := open(t.TempDir())
		w := transactional(t, current)
		w.put(t, 3, "c", "1")
		w.end(t, 3, false)
		if gap {
			far := Encode(Record{Value: []byte("x")})
			Batch(far).setBaseOffset(20)
			must(t, current.AppendAsFollower(far))
			must(t, current.TruncateTo(15))
		}
		end := current.LogEndOffset()
		current.SetHighWatermark(end)
		must(t, current.RaiseStart(5)) // all batches of producer 1 are below

		future := open(filepath.Join(target, "future"))
		must(t, future.TruncateFullyAndStartAt(5))
		pieces, err := current.Read(5, 1<<20, end, true)
		must(t, err)
		for _, p := range pieces {
			must(t, future.AppendAsFollower(p))
		}
		must(t, future.Close())
		future = open(filepath.Join(target, "future"))
		must(t, future.Inherit(current))
		must(t, future.Rename("t-0"))
		current.Adopt(future)
		want := []any{end, int64(5), []AbortedTransaction{{3, 7}}, 3, values(t, current, 5, end)}
		current.Abandon() // a crash

		l := open(filepath.Join(target, "t-0"))
		l.SetHighWatermark(end)
		if d := cmp.Diff(want, []any{l.LogEndOffset(), l.LastStableOffset(), aborted(t, l, 5, end), l.Producers(), values(t, l, 5, end)}); d != "" {
			t.Errorf("gap %v: end, last stable offset, aborted, producers, values (-want +got):\n%s", gap, d)
		}
		must(t, l.Close())
	}
}
