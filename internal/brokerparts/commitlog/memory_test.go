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

// Many logs of a few batches each must not fill the memory with unused room.
func TestChunksGrowWithTheLog(t *testing.T) {
	for _, size := range []int{200, 3_600, 32_000, 36_000, 100_000, 500_000} {
		m := NewMemory(1<<30, nil)
		l := New(Options{Memory: m})
		for i := range 40 {
			if _, err := l.Append(Encode(Record{Value: make([]byte, size)}), 1, at); err != nil {
				t.Fatal(err)
			}
			firstFits := i > 0 || m.Held() == l.Size()
			if !firstFits || m.Held() > 2*l.Size() {
				t.Errorf("%d records of %d bytes hold %d bytes", i+1, size, m.Held())
				break
			}
		}
		for _, s := range l.segments[:len(l.segments)-1] {
			if unused := cap(s.mem) - len(s.mem); unused > chunkSize/8 {
				t.Errorf("with records of %d bytes, a finished chunk has %d bytes unused", size, unused)
			}
		}
		if last := l.segments[len(l.segments)-1]; l.Size() > 2*chunkSize && cap(last.mem) < chunkSize/2 {
			t.Errorf("with records of %d bytes, the chunks stay at %d bytes", size, cap(last.mem))
		}
	}
}

// The account is right whatever happens to the logs.
func TestMemoryCounts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := NewMemory(rapid.Int64Range(-1, 40<<10).Draw(t, "limit"), nil)
		var logs []*Log
		for i := range 3 {
			logs = append(logs, New(Options{SegmentBytes: 2 << 10, Memory: m, Topic: fmt.Sprint(i / 2)}))
		}
		t.Repeat(map[string]func(*rapid.T){
			"": func(t *rapid.T) {
				if want := reckoned(logs...); m.Held() != want {
					t.Fatalf("%d bytes are counted, %d are held", m.Held(), want)
				}
				sum := int64(0)
				for _, s := range m.topics {
					sum += s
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
					l.SetOptions(Options{SegmentBytes: 2 << 10})
				}
				if err != nil {
					t.Fatal(err)
				}
			},
			"compact early": func(t *rapid.T) { rapid.SampledFrom(logs).Draw(t, "log").CompactEarly(at, time.Hour) },
		})
	})
}
