package dashboard

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
)

// The leader's line 7 has arrived after the event 6 that it caused. Event 4 began two periods.
func TestOlderPeriodsEndAtTheirEvent(t *testing.T) {
	periods := []*history.Period{{Seq: 2}, {Seq: 4}, {Seq: 4}, {Seq: 7}, {Seq: 6}}
	for seq, want := range map[uint64]int{1: 0, 3: 1, 4: 3, 7: 4, 6: 5, 9: 5} {
		if got := periodsUpTo(periods, seq); got != want {
			t.Errorf("%d periods are up to event %d, want %d", got, seq, want)
		}
	}
}
