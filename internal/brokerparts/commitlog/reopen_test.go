package commitlog

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// A restart without new records leaves the files alone, whether it follows a stop or a crash.
// Only an index that was written in several steps is replaced.
func TestReopeningWritesNothing(t *testing.T) {
	for _, recoveryPoint := range []int64{0, 10} {
		dir := t.TempDir()
		l, err := Open(dir, Options{})
		must(t, err)
		appendAs(t, l, 1, 10)
		must(t, l.AssignEpoch(2, 10))
		must(t, l.Close())
		before, long := names(t, dir), time.Unix(1e9, 0)
		for _, name := range before {
			must(t, os.Chtimes(filepath.Join(dir, name), long, long))
		}
		l, err = Open(dir, Options{RecoveryPoint: recoveryPoint})
		must(t, err)
		must(t, l.AssignEpoch(2, 10))
		must(t, l.Close())
		for _, name := range before {
			if st, err := os.Stat(filepath.Join(dir, name)); err != nil || !st.ModTime().Equal(long) {
				t.Errorf("recovery point %d: %s was written or removed", recoveryPoint, name)
			}
		}
	}
}

// The last segment's indexes outlive Open, but are not trusted.
func TestWrongIndexesOfTheLastSegmentAreReplaced(t *testing.T) {
	for _, suffix := range []string{offsetIndexSuffix, timeIndexSuffix} {
		dir := t.TempDir()
		l, err := Open(dir, Options{})
		must(t, err)
		appendAs(t, l, 1, 200)
		must(t, l.Close())
		path := l.segments[0].beside(suffix)
		good, err := os.ReadFile(path)
		must(t, err)
		must(t, os.WriteFile(path, slices.Repeat([]byte{1}, len(good)), 0o644))
		l, err = Open(dir, Options{RecoveryPoint: 200})
		must(t, err)
		must(t, l.Close())
		if got, err := os.ReadFile(path); err != nil || len(good) == 0 || !slices.Equal(got, good) {
			t.Errorf("%s has %x, want %x: %v", suffix, got, good, err)
		}
	}
}

// An epoch without records that Open has dropped does not come back when the log goes on without it.
func TestDroppedEpochStaysDropped(t *testing.T) {
	for what, c := range map[string]struct {
		goOn func(*Log) error
		want []EpochEntry
	}{
		"restart higher": {func(l *Log) error { return l.TruncateFullyAndStartAt(7) }, nil},
		"crash within an append": {func(l *Log) error {
			// The file of epochs cannot be replaced, so the append ends where it tries that.
			blocker := filepath.Join(l.disk.dir, epochFile+tmpSuffix)
			must(t, os.Mkdir(blocker, 0o755))
			if _, err := l.Append(Encode(Record{}), 3, at); err == nil {
				t.Error("the append has not failed")
			}
			return os.Remove(blocker)
		}, nil},
		"older epoch": {func(l *Log) error { appendAs(t, l, 3, 1); return nil }, []EpochEntry{{3, 0}}},
	} {
		dir := t.TempDir()
		l, err := Open(dir, Options{})
		must(t, err)
		must(t, l.AssignEpoch(5, 0))
		must(t, l.Close())
		l, err = Open(dir, Options{})
		must(t, err)
		must(t, c.goOn(l))
		l.Abandon()
		l, err = Open(dir, Options{})
		must(t, err)
		if got := l.Epochs(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %s", what, cmp.Diff(c.want, got))
		}
		must(t, l.Close())
	}
}
