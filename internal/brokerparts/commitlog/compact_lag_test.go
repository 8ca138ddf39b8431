package commitlog

import (
	"testing"
	"time"
)

// oneRecordEach gives each record of appendKey a segment of its own.
var oneRecordEach = Options{SegmentBytes: 300}

func appendKeys(t *testing.T, l *Log, keys ...string) {
	t.Helper()
	for _, key := range keys {
		appendKey(t, l, key, at)
	}
}

func TestCompactionBeginsExactlyAfterTheLag(t *testing.T) {
	o := oneRecordEach
	o.CompactionLag = time.Hour
	for beyond, want := range map[time.Duration]int{-time.Millisecond: 3, 0: 2, time.Millisecond: 2} {
		both(t, o, func(t *testing.T, l *Log) {
			appendKeys(t, l, "k", "k", "k")
			_, err := l.Compact(at.Add(o.CompactionLag+beyond), 0)
			if got := len(values(t, l, 0, 3)); err != nil || got != want {
				t.Errorf("%v after the lag, %d records are left, want %d; %v", beyond, got, want, err)
			}
		})
	}
}
