package commitlog

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

func appendKey(t *testing.T, l *Log, key string, now time.Time) {
	t.Helper()
	_, err := l.Append(Encode(Record{Timestamp: now.UnixMilli(), Key: []byte(key), Value: make([]byte, 200)}), 1, now)
	must(t, err)
	l.RaiseHighWatermark(l.LogEndOffset())
}

func TestActiveSegmentIsNotCompacted(t *testing.T) {
	both(t, Options{}, func(t *testing.T, l *Log) {
		for range 4 {
			appendKey(t, l, "k", at)
		}
		if freed, err := l.Compact(at.Add(time.Hour), 0); freed != 0 || err != nil {
			t.Errorf("%d bytes freed, %v", freed, err)
		}
	})
}

func TestRetentionDropsWholeSegments(t *testing.T) {
	both(t, Options{SegmentAge: time.Minute}, func(t *testing.T, l *Log) {
		for i := range int64(70) {
			now := at.Add(time.Duration(i) * time.Second)
			appendKey(t, l, "k", now)
			_, err := l.Retain(now, 2000, 4*time.Second)
			must(t, err)
			want := int64(0)
			if i > 64 { // the first segment ends with the record of second 60
				want = 61
			}
			if l.LogStartOffset() != want {
				t.Fatalf("second %d: the log starts at %d, want %d", i, l.LogStartOffset(), want)
			}
		}
	})
}

func TestRetentionPassesEmptiedSegments(t *testing.T) {
	both(t, Options{SegmentBytes: 300}, func(t *testing.T, l *Log) {
		for range 4 {
			appendKey(t, l, "k", at)
		}
		_, err := l.Compact(at, 0)
		must(t, err)
		if _, err := l.Retain(at.Add(time.Hour), NoRetention, time.Minute); err != nil || l.LogStartOffset() != 4 {
			t.Errorf("the log starts at %d, %v", l.LogStartOffset(), err)
		}
	})
}

// Under load the high watermark never reaches the log's end.
func TestMemoryCompactsBehindUncommittedRecords(t *testing.T) {
	m := NewMemory(64<<10, nil)
	l := New(Options{Memory: m})
	for i := range 2000 {
		appendKey(t, l, fmt.Sprint(i%10), at)
		l.SetHighWatermark(l.LogEndOffset() - 1)
		if m.Tight() {
			l.CompactEarly(at, 0)
		}
		if m.Full() {
			t.Fatalf("full after %d records", i)
		}
	}
	if got := state(t, l, l.LogEndOffset()); len(got) != 10 {
		t.Errorf("%d keys are left", len(got))
	}
}

func TestTruncationReopensACommittedTransaction(t *testing.T) {
	both(t, Options{}, func(t *testing.T, l *Log) {
		w := &transactor{l: l, seqs: map[int64]int32{}}
		w.put(t, 1, "k", "v")
		w.end(t, 1, true)
		l.SetHighWatermark(2)
		must(t, l.TruncateTo(1))
		if got := l.LastStableOffset(); got != 0 {
			t.Errorf("last stable offset %d", got)
		}
	})
}

func TestShortOldMessageIsNotCutOff(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, segmentName(0)), oldSet(1, Record{Value: []byte("v")}), 0o644))
	if _, err := Open(dir, Options{}); err == nil || !strings.Contains(err.Error(), "format v1") {
		t.Errorf("opened with %v", err)
	}
}
