package dashboard

import "testing"

func TestAPageIsRenderedOnceForABeat(t *testing.T) {
	var b beats
	renderings := 0
	number := func(address string) int {
		return b.shared(address, func() *rendering { renderings++; return &rendering{status: renderings} }).status
	}
	first, again, other := number("/"), number("/"), number("/timeline")
	b.forget()
	if next := number("/"); first != 1 || again != 1 || other != 2 || next != 3 {
		t.Errorf("renderings %d, %d, %d, %d; want 1, 1, 2, 3", first, again, other, next)
	}
}
