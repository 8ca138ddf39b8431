package chronicle

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Line is one line of the timeline: an event, or a burst of events that have the same cause.
type Line struct {
	timeline.Event // the newest; without its changes
	tally
	Oldest uint64 // the RingSeq of the first event
	Events int
	began  time.Time
}

// listedChanges is how many changes a line names.
const listedChanges = 6

// tally counts changes and keeps the most notable.
type tally struct {
	counts   [effects]int
	Examples []Change
	latest   kafka.TopicPartition
}

func (t *tally) add(c *timeline.Change) {
	e := effectOf(c)
	t.counts[e]++
	t.latest = c.Name()
	if len(t.Examples) < listedChanges || e < t.Examples[listedChanges-1].effect {
		t.keep(NewChange(c))
	}
}

func (t *tally) keep(changes ...Change) {
	t.Examples = slices.Concat(t.Examples, changes) // a cached tally shares the old slice
	slices.SortStableFunc(t.Examples, func(a, b Change) int { return cmp.Or(cmp.Compare(a.effect, b.effect), a.Name().Compare(b.Name())) })
	t.Examples = t.Examples[:min(len(t.Examples), listedChanges)]
}

func (t *tally) total() (n int) {
	for _, count := range t.counts {
		n += count
	}
	return n
}

// More returns how many changes are not Listed.
func (l *Line) More() int {
	if l.beginsDeletion() {
		return l.counts[leaderLost] - len(l.Listed())
	}
	return l.total() + l.Omitted - len(l.Examples)
}

// onlyISR reports whether the line is about a leader that changed ISRs.
func (l *Line) onlyISR() bool {
	return causes[l.Name].kind == "isr" && l.Error == "" && l.total() > 0 && l.total() == l.counts[isrShrank]+l.counts[isrGrew]
}

// is reports whether the line is of a Kind.
func (l *Line) is(kind string) bool {
	left, joined := brokerChanges(&l.Event)
	switch kind {
	case "all":
		return true
	case "":
		return !l.idle()
	case "leader":
		return len(l.Examples) > 0 && l.Examples[0].MovesLeader()
	case "isr":
		return l.counts[isrShrank]+l.counts[isrGrew] > 0
	case "error":
		return l.Error != "" || len(l.Failures) > 0
	}
	return !l.idle() && (causes[l.Name].kind == kind || kind == "broker" && len(left)+len(joined) > 0 ||
		kind == "controller" && l.Resigned || kind == "topic" && len(l.topics("delete")) > 0)
}

// idle reports whether the event changed nothing that people would look for.
func (l *Line) idle() bool {
	switch {
	case l.total()+len(l.Requests)+len(l.Failures) > 0, l.Error != "", l.Resigned, l.Source == timeline.FromWatch:
		return false
	case len(l.Brokers) > 0 && !l.IsAnswer():
		return false
	}
	return !slices.ContainsFunc(l.Writes, func(w timeline.Write) bool {
		return !strings.HasPrefix(w.Path, zkpaths.ISRNotifications) && !strings.HasPrefix(w.Path, zkpaths.ConfigChanges)
	})
}

// burst identifies lines that may become one, or is "".
func (l *Line) burst() string {
	switch {
	case l.onlyISR():
		return l.Name + l.Reason()
	case l.Source == timeline.FromImport && l.Inferred():
		return l.Name + withoutAge(l.Reason())
	case l.Source == timeline.FromWatch:
		return l.Name + l.Because
	}
	return ""
}

// withoutAge cuts "5ms earlier" from the cause of an imported event.
func withoutAge(cause string) string {
	if rest, ok := strings.CutSuffix(cause, " earlier"); ok {
		return rest[:max(strings.LastIndexByte(rest, ' '), 0)]
	}
	return cause
}

// absorb adds an earlier event of the same burst.
func (l *Line) absorb(earlier *Line) {
	for e, n := range earlier.counts {
		l.counts[e] += n
	}
	l.keep(earlier.Examples...)
	if room := listedChanges - len(l.Writes); room > 0 {
		l.Writes = slices.Concat(earlier.Writes[:min(room, len(earlier.Writes))], l.Writes)
	}
	l.Omitted, l.Micros = l.Omitted+earlier.Omitted, l.Micros+earlier.Micros
	l.Oldest, l.began, l.Events = earlier.Oldest, earlier.began, l.Events+1
}
