package timeline

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Event logs hold some things only as text: errors, an election's reasons, a leader's report, and the cause of an
// imported transaction. Stored logs must open, so this file reads them. No other code needs to look into a sentence.

// Fenced reports whether ZooKeeper refused the event's writes because another controller had been elected.
func (e *Event) Fenced() bool { return strings.Contains(e.Error, zkpaths.ErrControllerMoved.Error()) }

// Interrupted reports whether the event failed only because its process was told to stop.
func (e *Event) Interrupted() bool { return strings.HasSuffix(e.Error, context.Canceled.Error()) }

// NoCandidate reports whether the failure is an election that found no replica to choose.
func (f Failure) NoCandidate() bool { return strings.Contains(f.Error, "can be elected") }

// NoLiveReplica reports whether the failure is that of a new partition whose brokers are all down.
func (f Failure) NoLiveReplica() bool { return strings.Contains(f.Error, "none of the replicas") }

var (
	noCandidate  = regexp.MustCompile(`^no replica of (\S+) can be elected \(.* election, ISR (\S+)\)$`)
	notPreferred = regexp.MustCompile(`^no replica of \[(\d+)\S* can be elected \(preferred election, ISR (\S+)\)$`)
	spacedList   = regexp.MustCompile(`\[\d+( \d+)+\]`) // as %v prints brokers
)

// Words returns the error of a failure for a reader who already knows that a change has failed.
func (f Failure) Words() string {
	text := strings.TrimPrefix(f.Error, statemachine.ErrStateChange.Error()+": ")
	text = spacedList.ReplaceAllStringFunc(text, func(list string) string { return strings.ReplaceAll(list, " ", ",") })
	text = notPreferred.ReplaceAllString(text, "broker $1, the preferred replica, is unavailable or not in the ISR $2")
	return noCandidate.ReplaceAllString(text, "none of the replicas $1 can become the leader while the ISR is $2")
}

// NewProblems returns the problems that the event has not ended, for people to read. The reason of a refused election
// is the text of its failure.
func (e *Event) NewProblems() (problems []problem.Problem) {
	for _, p := range e.Problems {
		if p.Path == zkpaths.PreferredElection {
			p.Reason = Failure{Error: p.Reason}.Words()
		}
		if !p.Ended {
			problems = append(problems, p)
		}
	}
	return problems
}

// unfit rewords the terms of statemachine.Context.Why, which event logs store and so cannot change.
var unfit = map[string]string{
	"not live":                    "is down",
	"shutting down":               shuttingDown,
	"in an offline log directory": "has it in a failed log directory",
	"its addition was canceled":   "was added by a canceled reassignment",
	"live, not in sync":           "is out of sync",
	"live, in sync":               "is up and in sync",
}

// passedOver says why the replicas that the election examined, other than the new leader, were not chosen.
func (c *Change) passedOver() string {
	var reasons []string
	for replica := range strings.SplitSeq(c.Chosen, "; ") {
		if id, state, ok := strings.Cut(replica, " "); ok && id != LeaderText(c.To.Leader) {
			reasons = append(reasons, "broker "+id+" "+cmp.Or(unfit[state], state))
		}
	}
	return strings.Join(reasons, ", ")
}

// ChoseLastLeader reports whether a broker was elected after an outage because it had led before. Event logs
// have only the words of statemachine.Why for that.
func (c *Change) ChoseLastLeader() bool { return strings.HasSuffix(c.Chosen, "the last leader") }

// LeaderReport returns a leader's own words about its ISR change, without abbreviations, or "" for other events.
func (e *Event) LeaderReport() string {
	if e.Name != ISRChangeEvent || e.Deduced() {
		return ""
	}
	return ISRCauseWords(e.Because)
}

// neverFetched matches the offsets of a follower whose log end its leader does not know.
var neverFetched = regexp.MustCompile(`LEO -1 of \d+`)

// ISRCauseWords returns the cause of a leader's ISR change without abbreviations.
func ISRCauseWords(cause string) string {
	cause = neverFetched.ReplaceAllString(cause, "and has not fetched from this leader")
	return strings.ReplaceAll(cause, "LEO", "log end offset")
}

// importedDelay matches what package txnlog appends to a cause: how long before the transaction it happened.
var importedDelay = regexp.MustCompile(` \S+ earlier$`)

// addTransaction completes an event of "timeline import".
func (e *Event) addTransaction(t *eventlog.Txn) {
	e.Source, e.Zxid, e.Controller, e.Because, e.Brokers = FromImport, t.Zxid, t.Controller, t.Because, t.Brokers
	if e.Cause != nil && e.Cause.Inferred {
		e.Because += " (inferred)"
		e.Summary = summaryOf(importedDelay.ReplaceAllString(t.Because, ""))
		return
	}
	// Nothing in ZooKeeper's log led to the transaction, and Because only names its session.
	verb := " wrote"
	if e.Name == "SessionEnd" {
		verb = " ended"
	}
	left, joined := e.BrokerChanges()
	e.Summary = cmp.Or(brokersDid(left, "left"+theCluster), brokersDid(joined, "joined"+theCluster), t.Because+verb)
}

// summaryOf returns the Summary that belongs to a deduced cause.
func summaryOf(because string) string {
	var id kafka.BrokerID
	if _, err := fmt.Sscanf(because, "broker %d left", &id); err != nil {
		return because
	}
	for _, sessionEnded := range []bool{true, false} {
		if text, summary := BrokerLeft(id, sessionEnded); text == because {
			return summary
		}
	}
	return because
}
