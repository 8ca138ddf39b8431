package history

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Reason returns the first half of the sentence.
func (l *Line) Reason() string {
	if l.Name == "TopicChange" && l.counts[firstLeader] > 0 && !l.Deduced() {
		return "a topic was created"
	} else if !l.onlyISR() || l.mixed {
		return l.Event.Reason()
	}
	c := &l.Examples[0]
	if c.effect == isrShrank {
		return timeline.BrokersText(followers(&c.Change)) + " fell behind"
	}
	return timeline.BrokersText(followers(&c.Change)) + " caught up"
}

// Report returns the leader's own words about the newest ISR change, which say how far and how long a follower was behind.
func (l *Line) Report() string {
	switch {
	case l.report == l.Reason(): // it adds nothing
		return ""
	case l.report != "" && l.total() > 1:
		return "in " + l.reportOf + ", " + l.report
	}
	return l.report
}

// Lost returns how many partitions lost their leader.
func (l *Line) Lost() int { return l.counts[leaderLost] }

// Effects returns the second half of the sentence, or "".
func (l *Line) Effects() string { return l.effectsAfter(l.problemsText()) }

func (l *Line) effectsAfter(parts []string) string {
	if l.beginsDeletion() {
		parts = append(parts, "its replicas were taken offline")
	} else if n := l.counts[stateRead]; l.TookOver && n > 0 && n == l.total() {
		parts = append(parts, "it loaded "+l.loadedText()+" from ZooKeeper, and no leader changed")
	} else if changed := l.changesText(); changed != "" {
		parts = append(parts, changed)
	}
	if l.Reassigned > 0 {
		parts = append(parts, l.reassignedText())
	}
	if l.failures() > l.Lost() { // an election without a candidate counts as a failure
		parts = append(parts, humanize.Counted(l.failures(), "change")+" failed")
	}
	if deleted := TopicsIn(l.Writes, "delete"); len(deleted) > 0 && l.Source != timeline.FromWatch {
		parts = append(parts, "deleted "+humanize.List(deleted))
	}
	if l.Fenced() {
		parts = append(parts, "ZooKeeper refused the writes of "+timeline.ControllerText(l.Controller)+", because a newer one was elected")
	} else if l.Error != "" {
		parts = append(parts, "error: "+l.Error)
	}
	if l.Resigned {
		parts = append(parts, timeline.ControllerText(l.Controller)+" resigned")
	}
	switch saved := TopicsIn(l.Writes, "set"); {
	case len(parts) > 0, l.Source == timeline.FromWatch:
	case len(saved) > 0:
		return "saved the replicas of " + humanize.List(saved)
	case len(l.Requests) > 0:
		return "notified " + timeline.BrokersText(l.Recipients())
	case l.Result != nil && l.Result.Reason != "": // it says more than the removal of the request does
		return l.Result.String()
	case len(l.Writes) > 0 && l.Writes[0].Op == "delete" && strings.HasPrefix(l.Writes[0].Path, pending.DeletionNotes):
		return "the old replicas are deleted"
	case len(l.Writes) > 0 && l.Subject() != "controller": // an election's writes are routine
		return l.Writes[0].Op + " " + l.Writes[0].Path
	case l.List.Total() > 0:
		return l.transitionsText()
	case l.Result != nil:
		return l.Result.String()
	}
	return strings.Join(parts, "; ")
}

// failures leaves out the new partitions that only wait for a broker, if a problem says so.
func (l *Line) failures() int {
	waits := l.has(problem.Waits)
	return len(slicesx.Filter(l.Failures, func(f timeline.Failure) bool { return !waits || !f.NoLiveReplica() }))
}

func (l *Line) reassignedText() string {
	return humanize.Plural(l.Reassigned, "reassignment is complete", "reassignments are complete")
}

// loadedText counts the partitions that a new controller has loaded. The line's changes have only the states that were
// new to the timeline, and the event log of a large failover lacks some transitions.
func (l *Line) loadedText() string {
	loaded := 0
	for _, c := range l.TransitionCounts {
		if c.Cause == statemachine.Loaded && !c.OfReplica() {
			loaded += c.Count
		}
	}
	text := humanize.Counted(max(loaded, l.counts[stateRead]), "partition")
	if loaded == 0 || l.Uncounted() > 0 {
		return "at least " + text
	}
	return text
}

// problemsText names the line's problems, or counts them if they are many. It leaves out those that have ended if
// that makes room for new ones.
func (l *Line) problemsText() []string {
	const named = 2
	problems, more := l.Problems, l.MoreProblems
	begun := l.NewProblems()
	switch {
	case len(problems)+more <= named:
	case len(begun)+more == 0:
		return []string{humanize.Counted(len(problems), "problem") + " ended"}
	case len(begun)+more > named:
		return []string{humanize.Counted(len(begun)+more, "problem")}
	default:
		problems = begun
	}
	return slicesx.Map(problems, func(p problem.Problem) string {
		if p.Ended {
			return p.String()
		}
		return p.Subject + " " + string(p.Outcome)
	})
}

// ListedProblems returns the problems that stand below the sentence.
func (l *Line) ListedProblems() []problem.Problem {
	told := l.NewProblems()
	return told[:min(len(told), 3)]
}

func (l *Line) transitionsText() string {
	if c := l.TransitionCounts; len(c) == 1 && c[0].OfReplica() {
		return humanize.Counted(c[0].Count, "replica") + " went to " + c[0].To
	}
	return humanize.Counted(l.List.Total(), "state") + " changed"
}

func (l *Line) changesText() string {
	var parts []string
	counts := l.counts
	counts[isrShrank] += l.shrankToo
	for e, n := range counts {
		if n > 0 {
			parts = append(parts, effect(e).words(n))
		}
	}
	return strings.Join(parts, ", ")
}

// beginsDeletion reports whether the line's changes are the steps by which a topic is taken apart, and so no harm.
func (l *Line) beginsDeletion() bool {
	return (l.Name == "TopicDeletion" || l.Name == "DeleteTopics") && l.total() > l.counts[stateRead]
}

// Listed returns the changes that stand below the sentence.
func (l *Line) Listed() []Change {
	n, leaders := 3, l.Lost()+l.riskyLeaders()+l.counts[leaderBack]+l.counts[leaderMoved]-l.foldedBefore(firstLeader)
	if l.beginsDeletion() {
		n = min(n, l.Lost())
	} else if leaders <= listedChanges { // then each is named
		n = max(n, leaders)
	}
	return l.own[:min(n, len(l.own))]
}

// Completes reports whether an event ends a reassignment or a topic's deletion.
func Completes(e *timeline.Event) bool { return e.Reassigned+len(TopicsIn(e.Writes, "delete")) > 0 }

// TopicsIn returns the topics whose znode is set or deleted.
func TopicsIn(writes []timeline.Write, op string) (names []string) {
	for _, w := range writes {
		if name, ok := zkpaths.ParseTopicPath(w.Path); ok && w.Op == op {
			names = append(names, name)
		}
	}
	return names
}

// Took returns how long the controller needed, or "" if that is unknown.
func (l *Line) Took() string {
	switch ms := float64(l.Micros) / 1000; {
	case ms == 0:
		return ""
	case ms < 10:
		return fmt.Sprintf("%.1f ms", ms)
	default:
		return fmt.Sprintf("%.0f ms", ms)
	}
}

// Inferred reports whether the cause was deduced from znodes.
func (l *Line) Inferred() bool { return l.Cause != nil && l.Cause.Inferred }

// Tone returns bad, warn, good or plain, for the style sheet.
func (l *Line) Tone() string {
	left, joined := l.BrokerChanges()
	switch {
	case l.Error != "" || l.failures() > 0 || l.has(problem.Refused, problem.Ignored) || l.Name == timeline.RecordsLostEvent:
		return "bad"
	case l.Name == timeline.TruncationEvent || l.Name == timeline.LossesUncertainEvent:
		return "warn"
	case l.has(problem.Waits, problem.Accepted) && (l.beginsDeletion() || l.Lost() == 0):
		return "warn"
	case l.beginsDeletion():
		return "plain"
	case l.counts[leaderLost]+l.riskyLeaders() > 0:
		return "bad"
	case Completes(&l.Event) && len(left) == 0: // a reassignment shrinks the ISR on purpose
		return "good"
	case len(left)+l.counts[isrRewritten]+l.counts[isrShrank] > 0 || l.Resigned:
		return "warn"
	case len(joined)+l.counts[isrGrew]+l.counts[firstLeader]+l.counts[leaderBack] > 0:
		return "good"
	}
	return "plain"
}
