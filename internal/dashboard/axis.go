package dashboard

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
)

// axisTicks divide a time axis. They are a second apart, unless the step has taken longer.
const axisTicks = 8

// timeAxis draws an actions.Axis. Its positions are percentages, so it fits any width without scaling its text.
type timeAxis struct {
	actions.Axis
	Ticks, Dots, CheckMarks, Releases []axisMark
	Linger, MaxDelay                  []axisBar

	span time.Duration
}

type axisMark struct{ X, Text string }

// axisBar is a stretch in which a timer runs, or has run out.
type axisBar struct {
	X, Width string
	Over     bool
}

func newTimeAxis(a actions.Axis) *timeAxis {
	tick := (a.End/(axisTicks*time.Second) + 1) * time.Second
	t := &timeAxis{Axis: a, span: axisTicks * tick}
	for i := range time.Duration(axisTicks + 1) {
		t.Ticks = append(t.Ticks, axisMark{t.percent(i * tick), fmt.Sprintf("%g s", (i * tick).Seconds())})
	}
	t.CheckMarks = slicesx.Map(a.Checks, func(at time.Duration) axisMark { return axisMark{X: t.percent(at)} })
	since := a.QuietSince
	for i, n := range a.Announcements {
		t.Releases = append(t.Releases, axisMark{t.percent(n.At), fmt.Sprint(i + 1)})
		t.MaxDelay = append(t.MaxDelay, t.timer(since, a.Times.MaxDelay, n.At)...)
		since = n.At
	}
	t.MaxDelay = append(t.MaxDelay, t.timer(since, a.Times.MaxDelay, a.End)...)
	t.addChanges()
	return t
}

// addChanges gives changes that would hide each other one dot, with their number.
func (t *timeAxis) addChanges() {
	first := 0
	for i, at := range t.Changes {
		next := t.End
		if i+1 < len(t.Changes) {
			next = t.Changes[i+1]
		}
		t.Linger = append(t.Linger, t.timer(at, t.Times.Linger, min(next, t.announcedAfter(at)))...)
		if i+1 < len(t.Changes) && t.Changes[first] >= 0 && next-t.Changes[first] < t.span/100 {
			continue
		}
		if dot := (axisMark{X: t.percent(at)}); at >= 0 {
			if i > first {
				dot.Text = fmt.Sprintf("× %d", i-first+1)
			}
			t.Dots = append(t.Dots, dot)
		}
		first = i + 1
	}
}

// announcedAfter returns when a change stopped waiting, or else the end.
func (t *timeAxis) announcedAfter(change time.Duration) time.Duration {
	for _, n := range t.Announcements {
		if n.At >= change {
			return n.At
		}
	}
	return t.End
}

// timer returns what the axis shows of a timer between its start and when it was reset.
func (t *timeAxis) timer(start, length, reset time.Duration) (bars []axisBar) {
	add := func(from, to time.Duration, over bool) {
		if from = max(from, 0); to > from {
			bars = append(bars, axisBar{t.percent(from), t.percent(to - from), over})
		}
	}
	add(start, min(start+length, reset), false)
	add(start+length, reset, true)
	return bars
}

func (t *timeAxis) percent(d time.Duration) string {
	return fmt.Sprintf("%.2f%%", 100*d.Seconds()/t.span.Seconds())
}
