package commitlog

import (
	"bytes"
	"testing"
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
