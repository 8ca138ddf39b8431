package commitlog

import (
	"testing"
	"time"
)

// shortenings are the two ways in which a follower makes its log end at offset 1.
var shortenings = map[string]func(*Log) error{
	"truncated":     func(l *Log) error { return l.TruncateTo(1) },
	"started again": func(l *Log) error { return l.TruncateFullyAndStartAt(1) },
}

// New records at offsets that were once compacted have the whole of min.compaction.lag.ms before them.
func TestRewrittenOffsetsAreNotYetCompacted(t *testing.T) {
	o := oneRecordEach
	o.CompactionLag = time.Hour
	for name, shorten := range shortenings {
		both(t, o, func(t *testing.T, l *Log) {
			appendKeys(t, l, "a", "b", "c", "d", "e")
			now := at.Add(time.Hour)
			_, err := l.Compact(now, 0)
			must(t, err)
			must(t, shorten(l))
			for range 3 {
				appendKey(t, l, "k", now)
			}
			kept := len(values(t, l, 1, 4))
			_, err = l.Compact(now, 0)
			must(t, err)
			if young := len(values(t, l, 1, 4)); young != kept {
				t.Errorf("%s: %d of %d young records are left", name, young, kept)
			}
			_, err = l.Compact(now.Add(time.Hour), 0)
			must(t, err)
			if old := len(values(t, l, 1, 4)); old != 2 {
				t.Errorf("%s: %d records are left after the lag, want 2", name, old)
			}
		})
	}
}

// After a crash, only what lies above the recovery point is checked.
func TestRewrittenOffsetsAreNotYetFlushed(t *testing.T) {
	for name, shorten := range shortenings {
		l, err := Open(t.TempDir(), Options{})
		must(t, err)
		appendAs(t, l, 1, 5)
		must(t, l.Flush())
		must(t, shorten(l))
		appendAs(t, l, 2, 5)
		if got := l.RecoveryPoint(); got != 1 {
			t.Errorf("%s: the recovery point is %d, want 1", name, got)
		}
		must(t, l.Close())
	}
}

// Epochs that were kept would tell a later follower to truncate at offsets of the earlier log.
func TestEpochsAfterStartingAgainLower(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, Options{})
	must(t, err)
	appendAs(t, l, 2, 3)
	appendAs(t, l, 4, 3)
	must(t, l.TruncateFullyAndStartAt(1))
	must(t, l.Close())
	l, err = Open(dir, Options{})
	must(t, err)
	defer l.Close()
	appendAs(t, l, 5, 2)
	if epoch, end := l.EndOffset(3); epoch != 3 || end != 1 || len(l.Epochs()) != 1 {
		t.Errorf("epoch 3 is answered with %d up to offset %d; the epochs are %v", epoch, end, l.Epochs())
	}
}
