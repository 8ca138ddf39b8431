package zkfiles

import (
	"bytes"
	"hash/adler32"
	"math/rand/v2"
	"testing"
)

func TestAdlerEqualsTheStandardLibrary(t *testing.T) {
	random := make([]byte, adlerRun+100)
	rand.NewChaCha8([32]byte{}).Read(random)
	for _, all := range [][]byte{random, bytes.Repeat([]byte{0xff}, len(random))} {
		for _, size := range []int{0, 1, 31, 32, 33, 64, 95, 5553, len(all)} {
			b := all[:size]
			want := adler32.Checksum(b)
			for _, cut := range []int{0, size / 3} {
				if got := adler(adler(adlerStart, b[:cut]), b[cut:]); got != want {
					t.Errorf("%d bytes, cut at %d: %#x, want %#x", size, cut, got, want)
				}
			}
		}
	}
}
