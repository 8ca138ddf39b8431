package commitlog

import (
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// checkIndexes holds the files beside segments against the records: Kafka skips
// what an index that is wrong has it skip. It gives how many there are.
func checkIndexes(t *testing.T, dir string) (n int) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		stem, kind := strings.TrimSuffix(e.Name(), filepath.Ext(e.Name())), filepath.Ext(e.Name())
		if kind != offsetIndexSuffix && kind != timeIndexSuffix {
			continue
		}
		n++
		index, err := os.ReadFile(filepath.Join(dir, e.Name()))
		must(t, err)
		records, err := os.ReadFile(filepath.Join(dir, stem+".log"))
		must(t, err)
		base, largest, lasts := int64(0), int64(-1), map[int64]int64{}
		at := map[int64]int64{} // last offset to position
		pos := int64(0)
		for b, err := range Batches(records) {
			must(t, err)
			at[b.LastOffset()] = pos
			if b.MaxTimestamp() > largest {
				largest = b.MaxTimestamp()
				lasts[b.LastOffset()] = largest
			}
			pos += int64(len(b))
		}
		fmt.Sscanf(stem, "%d", &base)
		for ; kind == offsetIndexSuffix && len(index) > 0; index = index[8:] {
			o, pos := base+int64(binary.BigEndian.Uint32(index)), int64(binary.BigEndian.Uint32(index[4:]))
			if want, ok := at[o]; !ok || want != pos {
				t.Errorf("%s: offset %d at %d, want %d", e.Name(), o, pos, want)
			}
		}
		last := int64(-1)
		for ; kind == timeIndexSuffix && len(index) > 0; index = index[12:] {
			ms, o := int64(binary.BigEndian.Uint64(index)), base+int64(binary.BigEndian.Uint32(index[8:]))
			if lasts[o] != ms || ms <= last {
				t.Errorf("%s: time %d at %d, want %d", e.Name(), ms, o, lasts[o])
			}
			last = ms
		}
		if kind == timeIndexSuffix && last != largest {
			t.Errorf("%s ends with time %d, the largest is %d", e.Name(), last, largest)
		}
	}
	if n == 0 {
		t.Errorf("no index files in %s", dir)
	}
	return n
}

func names(t *testing.T, dir string) (out []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		out = append(out, e.Name())
	}
	return out
}

// Whatever becomes of a log, the files beside its segments fit it when it is closed.
func TestIndexesFollowTheLog(t *testing.T) {
	write := func(l *Log, from, n int) {
		t.Helper()
		for i := range n {
			_, err := l.Append(Encode(Record{Timestamp: at.UnixMilli() + int64((from+i)*7%50), Key: fmt.Append(nil, i%5), Value: make([]byte, 1500)}), 1, at)
			must(t, err)
		}
		l.SetHighWatermark(l.LogEndOffset())
	}
	for what, change := range map[string]func(l *Log) error{
		"nothing":  func(*Log) error { return nil },
		"compact":  func(l *Log) error { _, err := l.Compact(at, time.Minute); return err },
		"cut":      func(l *Log) error { return l.TruncateTo(23) },
		"cut deep": func(l *Log) error { return l.TruncateTo(3) },
		"begin":    func(l *Log) error { return l.RaiseStart(25) },
		"anew":     func(l *Log) error { return l.TruncateFullyAndStartAt(5) },
	} {
		t.Run(what, func(t *testing.T) {
			dir := t.TempDir()
			l, err := Open(dir, Options{SegmentBytes: 20000})
			must(t, err)
			write(l, 0, 40)
			must(t, l.WriteIndexes())
			must(t, change(l))
			write(l, 1, 20)
			end := l.LogEndOffset()
			must(t, l.Close())
			if n := checkIndexes(t, dir); n < 4 {
				t.Errorf("%d index files: %v", n, names(t, dir))
			}
			// What is below the recovery point and not the last stays as it is.
			before, err := os.ReadFile(filepath.Join(dir, strings.TrimSuffix(filepath.Base(l.segments[0].path), ".log")+offsetIndexSuffix))
			must(t, err)
			l, err = Open(dir, Options{SegmentBytes: 20000, RecoveryPoint: end, LogStartOffset: l.start})
			must(t, err)
			if after, err := os.ReadFile(strings.TrimSuffix(l.segments[0].path, ".log") + offsetIndexSuffix); err != nil || !slices.Equal(before, after) {
				t.Errorf("an index that was good: %v", err)
			}
			write(l, 2, 20)
			must(t, l.Close())
			checkIndexes(t, dir)
		})
	}
}

// Files of a real broker above the recovery point are removed or rebuilt: they may be
// half of what they should be. What it says of producers at offsets that are cut off
// goes, too.
func TestFilesOfARealBroker(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, Options{SegmentBytes: 300})
	must(t, err)
	appendAs(t, l, 1, 10)
	must(t, l.Close())
	last := segmentName(l.segments[len(l.segments)-1].base)
	for _, name := range []string{
		"00000000000000000000.index.swap", "00000000000000000000.txnindex.swap", "00000000000000000000.timeindex.deleted", // of a compaction
		"00000000000000000008.snapshot", "00000000000000000099.snapshot", // damaged; after what is there
		strings.Replace(last, ".log", ".index", 1), strings.Replace(last, ".log", ".timeindex", 1), // as if preallocated
	} {
		must(t, os.WriteFile(filepath.Join(dir, name), make([]byte, 24), 0o644))
	}
	must(t, os.WriteFile(l.disk.snapshotPath(7), l.encodeSnapshot(), 0o644))
	l, err = Open(dir, Options{SegmentBytes: 300})
	must(t, err)
	want := []string{"00000000000000000007.snapshot"}
	for _, s := range l.segments {
		want = append(want, segmentName(s.base))
	}
	want = append(want, epochFile)
	slices.Sort(want)
	if d := cmp.Diff(want, names(t, dir)); d != "" {
		t.Error(d)
	}
	must(t, l.TruncateTo(6))
	if slices.Contains(names(t, dir), "00000000000000000007.snapshot") {
		t.Error("what was known of producers at 7 is there, though the log was cut at 6")
	}
	must(t, l.Close())
	checkIndexes(t, dir)
}

// Parts of a segment that Kafka was dividing when it was killed do not take the
// place of the whole one.
func TestHalfDividedSegment(t *testing.T) {
	dir := t.TempDir()
	l, err := Open(dir, Options{})
	must(t, err)
	appendAs(t, l, 1, 10)
	must(t, l.Close())
	data, err := os.ReadFile(filepath.Join(dir, segmentName(0)))
	must(t, err)
	half := len(data) / 2
	must(t, os.WriteFile(filepath.Join(dir, segmentName(0)+cleanedSuffix), data[:half], 0o644))
	must(t, os.WriteFile(filepath.Join(dir, segmentName(5)+swapSuffix), data[half:], 0o644))
	l, err = Open(dir, Options{})
	must(t, err)
	defer l.Close()
	if got := values(t, l, 0, 10); len(got) != 10 {
		t.Errorf("%v", got)
	}
}
