package dashboard

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/isrnotify"
)

func TestTimeAxisDrawsTheTimers(t *testing.T) {
	const s = time.Second
	got := newTimeAxis(actions.Axis{
		Times: isrnotify.Options{Linger: s, MaxDelay: 4 * s}, QuietSince: -3 * s, End: 7 * s,
		Changes:       []time.Duration{2 * s, 2 * s, 4 * s, 4*s + s/2},
		Announcements: []actions.Announcement{{At: 2*s + s/2}, {At: 6 * s}},
	})
	for name, d := range map[string]string{
		"changes": cmp.Diff([]axisMark{{"25.00%", "× 2"}, {"50.00%", ""}, {"56.25%", ""}}, got.Dots),
		// The first is cut short by an announcement, and the second by a change.
		"linger":        cmp.Diff([]axisBar{{"25.00%", "6.25%", false}, {"50.00%", "6.25%", false}, {"56.25%", "12.50%", false}, {"68.75%", "6.25%", true}}, got.Linger),
		"maximum delay": cmp.Diff([]axisBar{{"0.00%", "12.50%", false}, {"12.50%", "18.75%", true}, {"31.25%", "43.75%", false}, {"75.00%", "12.50%", false}}, got.MaxDelay),
	} {
		if d != "" {
			t.Errorf("%s: %s", name, d)
		}
	}
	if long := newTimeAxis(actions.Axis{End: 20 * s}); long.Ticks[axisTicks] != (axisMark{"100.00%", "24 s"}) {
		t.Errorf("a slow step has the ticks %v", long.Ticks)
	}
}
