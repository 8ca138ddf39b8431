package commitlog

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"
)

// A read that starts after a batch larger than the index interval returns as many whole
// batches as fit, also from the middle of a batch or from a gap left by compaction.
func TestReadAfterLargeBatch(t *testing.T) {
	both(t, Options{}, func(t *testing.T, l *Log) {
		const count, stride = 6, 3 // each batch has two records and is followed by a gap
		var batches [][]byte
		for i := range count {
			spec := NoProducerSpec()
			spec.BaseOffset = int64(i * stride)
			b, err := spec.Encode(Record{Value: make([]byte, 4*indexInterval)}, Record{})
			must(t, err)
			must(t, l.AppendAsFollower(b))
			batches = append(batches, b)
		}
		size := len(batches[0])
		for offset := range l.LogEndOffset() {
			for _, maxBytes := range []int{1, size, 2 * size, 3*size - 1} {
				got, err := l.Read(offset, maxBytes, l.LogEndOffset(), true)
				must(t, err)
				first := int(offset+1) / stride
				want := bytes.Join(batches[first:min(count, first+max(1, maxBytes/size))], nil)
				if got := bytes.Join(got, nil); !bytes.Equal(got, want) {
					t.Errorf("Read(%d, %d) returned %d bytes, want %d from batch %d", offset, maxBytes, len(got), len(want), first)
				}
			}
		}
	})
}

// In memory a segment has several chunks, and on disk compaction leaves files without batches.
func TestReadSegmentEndsWithItsSegment(t *testing.T) {
	batch := func(key string) []byte { return Encode(Record{Key: []byte(key), Value: make([]byte, 100)}) }
	both(t, Options{SegmentBytes: int64(3 * len(batch("a")))}, func(t *testing.T, l *Log) {
		for _, key := range strings.Split("abcddddefg", "") {
			_, err := l.Append(batch(key), 0, time.Now())
			must(t, err)
		}
		l.SetHighWatermark(l.LogEndOffset())
		want := func(from int64, older bool, offsets ...int64) {
			t.Helper()
			read, err := l.ReadSegment(nil, from, 1<<20, l.LogEndOffset(), true)
			must(t, err)
			var got []int64
			for b := range Batches(bytes.Join(read, nil)) {
				got = append(got, b.BaseOffset())
			}
			if isOlder := l.InOlderSegment(from, l.LogEndOffset()); !slices.Equal(got, offsets) || isOlder != older {
				t.Errorf("from %d: read %v from an older segment: %v; want %v, %v", from, got, isOlder, offsets, older)
			}
		}
		want(0, true, 0, 1, 2)
		want(5, true, 5)
		want(9, false, 9)
		want(10, false)
		_, err := l.Compact(time.Now(), time.Hour)
		must(t, err)
		want(2, true, 2)
		want(3, true, 6, 7, 8)
	})
}
