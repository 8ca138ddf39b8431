package history

import (
	"cmp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// burstGap is the longest time between the events of one line.
const burstGap = 2 * time.Second

// pager collects the lines of a page, newest first.
type pager struct {
	lines []*Line
	limit int
	open  map[string]*Line // the lines that earlier events may join, by burst; nil if none are to
}

func newPager(limit int, merge bool) *pager {
	p := &pager{limit: limit}
	if merge {
		p.open = map[string]*Line{}
	}
	return p
}

// joins returns the line that an earlier one would become part of, or nil.
func (p *pager) joins(burst string, l *Line) *Line {
	if later := p.open[burst]; later != nil && later.began.Sub(l.Time) < burstGap {
		return later
	}
	return nil
}

// add reports whether the page had room for a line, which it may change later.
func (p *pager) add(l *Line) bool {
	burst := l.burst()
	if later := p.joins(burst, l); later != nil {
		later.absorb(l)
		return true
	}
	if len(p.lines) >= p.limit {
		return false
	}
	if l.Subject() != "isr" || len(p.lines) > 0 && p.lines[len(p.lines)-1].Subject() != "isr" {
		clear(p.open) // only the ISR changes of different leaders may interleave
	}
	if p.lines = append(p.lines, l); p.open != nil && burst != "" {
		p.open[burst] = l
	}
	return true
}

// addBlock adds all lines of a block, or none. Their events may interleave, so a page cannot end among them.
func (p *pager) addBlock(b block) bool {
	needsRoom := func(l *Line) bool { return p.joins(l.burst(), l) == nil }
	if !b.few || len(p.lines)+len(b.lines) > p.limit && slices.ContainsFunc(b.lines, needsRoom) {
		return false
	}
	for _, l := range b.lines {
		p.add(new(*l))
	}
	return true
}

// burst identifies lines that may become one, or is "".
func (l *Line) burst() string {
	switch {
	case l.onlyISR():
		return l.Reason()
	case l.Source == timeline.FromWatch, l.Inferred():
		return l.Name + l.Event.Reason()
	}
	return ""
}

// absorb adds earlier events of the same burst.
func (l *Line) absorb(earlier *Line) {
	for e := range l.counts {
		l.sides[0][e] += earlier.sides[0][e]
		l.sides[1][e] += earlier.sides[1][e]
		l.counts[e] = max(l.sides[0][e], l.sides[1][e])
	}
	l.shrankToo += earlier.shrankToo
	if room := listedChanges - len(l.Writes); room > 0 {
		l.Writes = slices.Concat(earlier.Writes[:min(room, len(earlier.Writes))], l.Writes)
	}
	if l.Seq == 0 && earlier.Seq > 0 { // the controller's account has the details
		l.Event = earlier.Event
		l.Examples, l.own = mostNotable(earlier.Examples, l.Examples), mostNotable(earlier.own, l.own)
	} else {
		l.Micros, l.Omitted = l.Micros+earlier.Micros, l.Omitted+earlier.Omitted
		l.Examples, l.own = mostNotable(l.Examples, earlier.Examples), mostNotable(l.own, earlier.own)
	}
	l.absorbFolds(earlier.folds)
	ofUser := earlier.report != "" && report.UsersFirst(earlier.reportOf, l.reportOf) < 0
	if l.report == "" || ofUser {
		l.report, l.reportOf = earlier.report, earlier.reportOf
	}
	l.firstReport = cmp.Or(earlier.firstReport, l.firstReport)
	l.Oldest, l.began, l.Events = earlier.Oldest, earlier.began, l.Events+earlier.Events
}
