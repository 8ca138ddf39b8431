package bufpool

import (
	"bytes"
	"testing"
)

func TestBuffersDoNotOverlap(t *testing.T) {
	sizes := []int{0, 1, 1 << (smallest - 1), 1<<(smallest-1) + 1, 1 << smallest, 1<<smallest + 1, 100_000}
	for _, l := range []*Loan{nil, {}} {
		for range 3 {
			var taken [][]byte
			for i := range 2 * len(sizes) {
				b := l.Take(sizes[i/2])
				copy(b, bytes.Repeat([]byte{byte(i)}, len(b)))
				taken = append(taken, b)
				mark := l.Mark()
				clear(l.Take(len(b)))
				l.ReturnSince(mark)
			}
			for i, b := range taken {
				if n := sizes[i/2]; len(b) != n || cap(b) != n || bytes.Count(b, []byte{byte(i)}) != n {
					t.Errorf("buffer %d of %d bytes has length %d and capacity %d, or was overwritten", i, n, len(b), cap(b))
				}
			}
			l.Return()
			l.Return()
		}
	}
}

func TestClassesFitKafkasLimits(t *testing.T) {
	for n, want := range map[int]int{1 << 20: 20, 1<<20 + 64<<10: 20, 1<<20 + 64<<10 + 1: 21, Max: largest, sizeOf(largest): largest} {
		if got := classOf(n); got != want {
			t.Errorf("%d bytes have the class %d, want %d", n, got, want)
		}
	}
}
