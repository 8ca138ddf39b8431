package dashboard

import (
	"regexp"
	"testing"
	"time"
)

// The tests in a browser show what the page does when that time is over.
func TestThePageWaitsForTwoHeartbeats(t *testing.T) {
	found := regexp.MustCompile(`const silenceLimit = (\d+);`).FindStringSubmatch(asset("live.js"))
	if found == nil {
		t.Fatal("live.js would wait forever for a silent server")
	}
	if limit, err := time.ParseDuration(found[1] + "ms"); err != nil || limit <= 2*heartbeat || limit > 3*heartbeat {
		t.Errorf("live.js waits %s ms, and the server sends a heartbeat every %v", found[1], heartbeat)
	}
}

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
