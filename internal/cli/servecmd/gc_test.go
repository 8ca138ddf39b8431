package servecmd

import (
	"testing"
)

func TestBrokersRoom(t *testing.T) {
	for _, c := range []struct{ live, want uint64 }{{1 << 20, 4 << 20}, {200 << 20, 50 << 20}, {1 << 30, 96 << 20}} {
		if got := brokersHeadroom(c.live); got != c.want {
			t.Errorf("room beside %d live bytes: %d, want %d", c.live, got, c.want)
		}
	}
}

func TestClusterRoom(t *testing.T) {
	for _, c := range []struct{ live, scannable, want uint64 }{{2, 2, 4}, {256, 8, 64}, {40, 24, 32}, {500, 448, 496}} {
		if got := clusterHeadroom(c.live<<20, c.scannable<<20) >> 20; got != c.want {
			t.Errorf("room beside %d MiB, %d with pointers: %d, want %d", c.live, c.scannable, got, c.want)
		}
	}
}
