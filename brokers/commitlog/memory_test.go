package commitlog

import (
	"fmt"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// reckoned is what Memory should have counted: of a chunk that was cut, all of the
// memory, for that is not given back.
func reckoned(logs ...*Log) (held int64) {
	for _, l := range logs {
		for _, s := range l.segments {
			held += max(s.held, int64(cap(s.mem)))
		}
	}
	return held
}

// The topic that fills the memory loses its oldest records, and the quiet one
// none; what is above a high watermark stays.
func TestMemoryTakesFromTheLargest(t *testing.T) {
	m := NewMemory(64 << 10)
	of := func(topic string) *Log { return New(Options{SegmentBytes: 4 << 10, Memory: m, Topic: topic}) }
	quiet, stuck := of("quiet"), of("stuck")
	busy := []*Log{of("busy"), of("busy")}
	for _, l := range []*Log{stuck, quiet} {
		for range 5 {
			appendAs(t, l, 1, 10)
		}
	}
	quiet.RaiseHighWatermark(quiet.LogEndOffset())
	for i := range 1000 {
		l := busy[i%2]
		appendAs(t, l, 1, 10)
		l.RaiseHighWatermark(l.LogEndOffset())
		advanced := m.Shrink()
		if held := reckoned(append(busy, quiet, stuck)...); m.Held() > m.Limit() || m.Held() != held {
			t.Fatalf("append %d: %d bytes are counted, %d are held, %d may be", i, m.Held(), held, m.Limit())
		}
		for _, l := range advanced {
			if l.LogStartOffset() == 0 {
				t.Fatal("Shrink returned a log whose start did not advance")
			}
		}
	}
	for _, l := range busy {
		if l.LogStartOffset() == 0 || l.Size() == 0 {
			t.Errorf("the busy topic has %d bytes from %d on", l.Size(), l.LogStartOffset())
		}
	}
	if quiet.LogStartOffset() != 0 || quiet.Size() == 0 {
		t.Error("the quiet topic has lost records")
	}
	if stuck.LogStartOffset() != 0 {
		t.Error("records above the high watermark were dropped")
	}
}

// A compacted topic is compacted when the memory is full, its last segment included,
// and keeps the newest record of each key; what is younger than
// min.compaction.lag.ms stays, and the memory is full then.
func TestMemoryCompacts(t *testing.T) {
	m := NewMemory(64 << 10)
	l := New(Options{Memory: m, Kept: true, Compacted: true})
	young := New(Options{Memory: m, Topic: "young", Kept: true, Compacted: true, CompactionLag: time.Hour})
	write := func(l *Log, i int) {
		t.Helper()
		_, err := l.Append(Encode(Record{Timestamp: at.UnixMilli(), Key: fmt.Append(nil, i%10), Value: fmt.Appendf(nil, "%0500d", i)}), 1, at)
		must(t, err)
		l.RaiseHighWatermark(l.LogEndOffset())
		m.Tell(at)
		m.Shrink()
	}
	for i := range 2000 {
		if write(l, i); m.Full() {
			t.Fatalf("record %d: %d bytes of %d", i, m.Held(), m.Limit())
		}
	}
	if got := state(t, l, l.LogEndOffset()); len(got) != 10 || l.LogStartOffset() != 0 || got["9"] != fmt.Sprintf("1999:%0500d@%d[]", 1999, at.UnixMilli()) {
		t.Errorf("%d keys from offset %d on", len(got), l.LogStartOffset())
	}
	i := 0
	for ; !m.Full() && i < 1000; i++ {
		write(young, i)
	}
	if !m.Full() || len(values(t, young, 0, int64(i))) != i {
		t.Errorf("of %d young records %d are left", i, len(values(t, young, 0, int64(i))))
	}
	m.Tell(at.Add(2 * time.Hour))
	if m.Shrink(); m.Full() || len(values(t, young, 0, int64(i))) != 10 {
		t.Errorf("later %d of %d young records are left, %d bytes held", len(values(t, young, 0, int64(i))), i, m.Held())
	}
}

// Where nothing may go the memory is full, and Shrink looks again only when some
// more has come.
func TestMemoryThatCannotShrink(t *testing.T) {
	m := NewMemory(16 << 10)
	l := New(Options{SegmentBytes: 1 << 10, Memory: m})
	looks := 0
	for range 400 {
		appendAs(t, l, 1, 3)
		if m.Over() {
			looks++
			if m.Shrink() != nil {
				t.Fatal("what is not committed was dropped")
			}
		}
	}
	if !m.Full() || looks == 0 || looks > 100 {
		t.Errorf("%d looks, %d bytes held of %d", looks, m.Held(), m.Limit())
	}
	l.RaiseHighWatermark(l.LogEndOffset())
	if m.Shrink(); m.Full() {
		t.Errorf("%d bytes held of %d, though all is committed", m.Held(), m.Limit())
	}
}

// The account is right whatever happens to the logs.
func TestMemoryCounts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := NewMemory(rapid.Int64Range(-1, 40<<10).Draw(t, "limit"))
		var logs []*Log
		for i := range 3 {
			logs = append(logs, New(Options{SegmentBytes: 2 << 10, Memory: m, Topic: fmt.Sprint(i / 2), Kept: i == 2}))
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				if want := reckoned(logs...); m.Held() != want {
					t.Fatalf("%d bytes are counted, %d are held", m.Held(), want)
				}
				sum := int64(0)
				for _, s := range m.topics {
					sum += s.held
				}
				if sum != m.Held() {
					t.Fatalf("the topics hold %d bytes of %d", sum, m.Held())
				}
			},
			"append": func(t *rapid.T) {
				l := rapid.SampledFrom(logs).Draw(t, "log")
				var rs []Record
				for i := range rapid.IntRange(1, 40).Draw(t, "records") {
					rs = append(rs, Record{Timestamp: at.UnixMilli(), Key: fmt.Append(nil, i%7), Value: make([]byte, 50)})
				}
				if _, err := l.Append(Encode(rs...), 1, at); err != nil {
					t.Fatal(err)
				}
			},
			"commit": func(t *rapid.T) {
				l := rapid.SampledFrom(logs).Draw(t, "log")
				l.RaiseHighWatermark(rapid.Int64Range(l.HighWatermark(), l.LogEndOffset()).Draw(t, "to"))
			},
			"change": func(t *rapid.T) {
				l := rapid.SampledFrom(logs).Draw(t, "log")
				var err error
				switch rapid.SampledFrom([]string{"retain", "cut", "anew", "begin", "compact", "delete", "options"}).Draw(t, "how") {
				case "retain":
					_, err = l.Retain(at, 3<<10, time.Hour)
				case "cut":
					err = l.TruncateTo(rapid.Int64Range(l.HighWatermark(), l.LogEndOffset()).Draw(t, "to"))
				case "anew":
					err = l.TruncateFullyAndStartAt(l.LogEndOffset())
				case "begin":
					err = l.RaiseStart(rapid.Int64Range(l.LogStartOffset(), l.HighWatermark()).Draw(t, "at"))
				case "compact":
					_, err = l.Compact(at, time.Hour)
				case "delete":
					err = l.Delete()
				case "options":
					o := l.opts
					o.Kept = !o.Kept
					l.SetOptions(o)
				}
				if err != nil {
					t.Fatal(err)
				}
			},
			"shrink": func(t *rapid.T) {
				starts := map[*Log]int64{}
				for _, l := range logs {
					starts[l] = l.LogStartOffset()
				}
				for _, l := range m.Shrink() {
					if l.LogStartOffset() <= starts[l] || l.LogStartOffset() > l.HighWatermark() {
						t.Fatalf("a log began at %d, begins at %d, and is committed to %d", starts[l], l.LogStartOffset(), l.HighWatermark())
					}
				}
			},
		})
	})
}
