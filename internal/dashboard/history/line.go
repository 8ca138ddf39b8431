package history

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kind is a group of events that the timeline can be filtered by.
type Kind struct{ Name, Title string }

// Kinds returns the values of Filter.Kind.
func Kinds() []Kind {
	return []Kind{{"", "All changes"}, {"outage", "No leader"}, {"leader", "Leader changes"}, {"isr", "ISR changes"}, {"broker", "Brokers"}, {"topic", "Topics"},
		{"reassignment", "Reassignments"}, {"controller", "Controller"}, {"group", "Groups"}, {"fault", "Faults"}, {"error", "Errors"}, {"all", "Everything"}}
}

// Line is one line of the timeline: an event, or a burst of events that have the same cause.
type Line struct {
	timeline.Event // the newest; without its changes
	tally
	Oldest           uint64 // the RingSeq of the first event
	Events           int
	began            time.Time
	firstReport      *timeline.Event  // the oldest ISR change of a leader among the events; only Chronicle.line sets it
	report, reportOf string           // see Report; its partition
	added            []kafka.BrokerID // by a reassignment; only Chronicle.Line sets it
	// Since Kafka 2.7 the leader and the controller both tell of an ISR change. A burst counts each side for itself.
	sides [2][effects]int
}

// listedChanges is how many changes a line names.
const listedChanges = 6

// tally counts changes and keeps the most notable.
type tally struct {
	counts    [effects]int
	shrankToo int // ISRs that shrank in a change that counts as one of the leader
	Examples  []Change
	own       []Change // like Examples, without the partitions that are folded
	folds     []Fold
	mixed     bool // the ISR changes are not all of the same followers in the same direction
}

// add counts a change. With fold, a line does not name its partition.
func (t *tally) add(change *Change, fold bool) {
	c, e := &change.Change, change.effect
	t.counts[e]++
	if shrinksToo(c, e) {
		t.shrankToo++
	}
	if (e == isrShrank || e == isrGrew) && !t.mixed && len(t.Examples) > 0 {
		first := &t.Examples[0]
		t.mixed = first.effect != e || !slices.Equal(followers(&first.Change), followers(c))
	}
	t.Examples = withExample(t.Examples, change)
	if fold {
		t.fold(c, e)
	} else {
		t.own = withExample(t.own, change)
	}
}

// shrinksToo reports whether a change that counts as one of the leader also shrinks the ISR.
func shrinksToo(c *timeline.Change, e effect) bool {
	return e < firstLeader && len(c.To.ISR) < len(c.From.ISR)
}

// withExample adds a change if there is room, or if it is more notable than the last example.
func withExample(examples []Change, c *Change) []Change {
	if len(examples) == listedChanges {
		last := &examples[listedChanges-1]
		if cmp.Or(cmp.Compare(c.effect, last.effect), report.UsersFirst(c.Topic, last.Topic)) >= 0 {
			return examples
		}
	}
	return mostNotable(examples, []Change{c.clone()})
}

// mostNotable returns a new slice, since a cached tally shares the old ones.
func mostNotable(first, second []Change) []Change {
	all := slices.Concat(first, second)
	slices.SortStableFunc(all, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.effect, b.effect), report.UsersFirst(a.Topic, b.Topic), a.Name().Compare(b.Name()))
	})
	all = slices.CompactFunc(all, func(a, b Change) bool { return a.Name() == b.Name() && a.Says() == b.Says() })
	return all[:min(len(all), listedChanges)]
}

func (t *tally) total() (n int) {
	for _, count := range t.counts {
		n += count
	}
	return n
}

// riskyLeaders counts the elections in which records may be lost.
func (t *tally) riskyLeaders() int { return t.counts[uncleanLeader] + t.counts[handPicked] }

// More returns how many changes are neither Listed nor Folded.
func (l *Line) More() int {
	if l.beginsDeletion() {
		return max(l.Lost()-len(l.Listed()), 0)
	}
	return l.total() + l.Omitted - len(l.Listed()) - l.foldedBefore(effects)
}

// onlyISR reports whether the line is about a leader that changed ISRs.
func (l *Line) onlyISR() bool {
	return l.Subject() == "isr" && l.Error == "" && len(l.Problems)+l.Reassigned == 0 && l.total() > 0 && l.total() == l.counts[isrShrank]+l.counts[isrGrew]
}

// is reports whether the line is of a Kind.
func (l *Line) is(kind string) bool {
	left, joined := l.BrokerChanges()
	switch kind {
	case "all":
		return true
	case "":
		return !l.idle()
	case "leader":
		return len(l.Examples) > 0 && l.Examples[0].MovesLeader()
	case "outage":
		return l.counts[leaderLost]+l.counts[handPicked]+l.counts[leaderBack] > 0 && !l.beginsDeletion()
	case "isr":
		shrankWithLeaderChange := l.shrankToo > 0 && !l.beginsDeletion()
		noteOnISR := l.IsNote() && l.Subject() == kind
		return l.counts[isrRewritten]+l.counts[isrShrank]+l.counts[isrGrew] > 0 || shrankWithLeaderChange || noteOnISR
	case "error":
		return l.isError()
	}
	return !l.idle() && (l.Subject() == kind || kind == "broker" && len(left)+len(joined) > 0 ||
		kind == "controller" && l.Resigned || kind == "topic" && len(TopicsIn(l.Writes, "delete")) > 0)
}

// isError reports whether something went wrong, or was refused, ignored or held up. When the last replica of a partition
// shuts down in good order, the lack of a leader and what waits for it are no errors.
func (l *Line) isError() bool {
	switch {
	case l.Error != "" && !l.Interrupted(), l.has(problem.Refused, problem.Ignored, problem.Accepted), l.riskyLeaders() > 0,
		l.Name == timeline.RecordsLostEvent:
		return true
	case l.Orderly:
		return slices.ContainsFunc(l.Failures, func(f timeline.Failure) bool { return !f.NoCandidate() })
	}
	return l.has(problem.Waits) || len(l.Failures) > 0 || l.Lost() > 0 && !l.beginsDeletion()
}

// has reports whether the line tells a problem with one of the outcomes.
func (l *Line) has(outcomes ...problem.Outcome) bool {
	return slices.ContainsFunc(l.Problems, func(p problem.Problem) bool { return !p.Ended && slices.Contains(outcomes, p.Outcome) })
}

// mayBe rules most events out of a Kind before their changes are unpacked.
func mayBe(kind string, e *timeline.Event, election bool) bool {
	switch kind {
	case "", "all", "isr":
		return true
	case "leader", "outage":
		return election
	case "error":
		return election || e.Error != "" || len(e.Failures)+len(e.Problems) > 0 || e.Name == timeline.RecordsLostEvent
	}
	return e.Name != timeline.ISRChangeEvent
}

// idle reports whether the event changed nothing that people would look for.
func (l *Line) idle() bool {
	switch {
	case l.total()+len(l.Requests)+len(l.Failures)+len(l.Problems)+l.List.Total() > 0, l.Error != "", l.Resigned, l.Source == timeline.FromWatch, l.IsNote():
		return false
	case len(l.Brokers) > 0 && !l.IsAnswer() && !l.IsProposal(), l.HasNotableResult():
		return false
	}
	return !slices.ContainsFunc(l.Writes, func(w timeline.Write) bool {
		return !strings.HasPrefix(w.Path, zkpaths.ISRNotifications) && !strings.HasPrefix(w.Path, zkpaths.ConfigChanges)
	})
}

func newLine(e timeline.Event, t tally) *Line {
	l := &Line{Event: e, tally: t, Oldest: e.RingSeq, Events: 1, began: e.Time}
	l.sides[min(e.Seq, 1)] = t.counts // only a leader's report has no Seq
	if words := e.LeaderReport(); words != "" && len(t.Examples) > 0 {
		l.report, l.reportOf = words, t.Examples[0].Of()
	}
	return l
}

// orderedAs returns the event that gives the line its place. A burst must stand before the effects of its first change.
func (l *Line) orderedAs() *timeline.Event { return cmp.Or(l.firstReport, &l.Event) }
