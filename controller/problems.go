package controller

import (
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Outcome says what the controller did about a Problem.
type Outcome string

// The outcomes. Each reads as the verb of Problem.Subject.
const (
	Refused  Outcome = "refused"  // it will not be done, and the request is gone
	Ignored  Outcome = "ignored"  // the znode stays as it was written, but has no effect
	Waits    Outcome = "waits"    // it is done when the reason is gone
	Accepted Outcome = "accepted" // it was done, although it looks like a mistake
)

// Problem is something that the controller refuses, ignores or waits for.
type Problem struct {
	Subject string  `json:"subject"` // such as "reassignment of orders-0", or a path
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason"`
	Remedy  string  `json:"remedy,omitempty"`

	// What it concerns, for filters. All are optional.
	Path       string           `json:"path,omitempty"`
	Topic      string           `json:"topic,omitempty"`
	Partitions []int32          `json:"partitions,omitempty"` // of Topic; none means all
	Brokers    []kafka.BrokerID `json:"brokers,omitempty"`

	// Key is set if the problem outlasts its event. It lasts until a later row with that key replaces it or has
	// Ended, or until the controller's term ends.
	Key   string `json:"key,omitempty"`
	Ended bool   `json:"ended,omitempty"`
}

// String returns the problem as a sentence, without the remedy.
func (p Problem) String() string {
	switch {
	case p.Ended && p.Outcome == Waits:
		return p.Subject + " no longer waits"
	case p.Ended:
		return p.Subject + " is no longer " + string(p.Outcome)
	case p.Outcome == Accepted:
		return p.Subject + " accepted, although " + p.Reason
	}
	return p.Subject + " " + string(p.Outcome) + ": " + withSubject(p.Reason)
}

// withSubject completes a reason that was written to follow a path, such as "is not JSON".
func withSubject(reason string) string {
	switch verb, _, _ := strings.Cut(reason, " "); verb {
	case "is", "has", "lacks", "lists", "names", "cannot":
		return "it " + reason
	}
	return reason
}

// logLine is how a Problem is logged. The line also gets its outcome, path, reason and remedy as fields.
type logLine struct {
	level   logrus.Level
	message string // see logging.Repeats
	fields  logrus.Fields
}

// warning returns a logLine for what the controller or the cluster may still put right. fields may be nil.
func warning(message string, fields logrus.Fields) logLine {
	return logLine{logrus.WarnLevel, message, fields}
}

// failure returns a logLine for what only the user can put right. fields may be nil.
func failure(message string, fields logrus.Fields) logLine {
	return logLine{logrus.ErrorLevel, message, fields}
}

// tell writes a problem to the log and to the event's record, from which the timeline, the dashboard and dev's
// terminal take it. Whatever the controller refuses, ignores or waits for goes through here.
func (c *Controller) tell(line logLine, p Problem) (recorded bool) {
	entry := c.log.WithFields(line.fields).WithFields(logrus.Fields{logging.OutcomeField: string(p.Outcome), "reason": p.Reason})
	if p.Path != "" {
		entry = entry.WithField("path", p.Path)
	}
	if p.Remedy != "" {
		entry = entry.WithField("remedy", p.Remedy)
	}
	c.repeats.Log(entry, line.level, line.message)
	return c.rec.problem(p)
}

// tellWhile is tell for a problem that stays visible while lasts returns true. It is told again only if its subject
// or reason changes. key identifies it among all problems. lasts is called after every event, so it must be quick;
// if it is nil, the problem lasts until endProblem.
func (c *Controller) tellWhile(key string, line logLine, p Problem, lasts func() bool) {
	open := c.problems.open[key]
	if open == nil || open.Subject != p.Subject || open.Reason != p.Reason {
		if c.active { // readers end problems with the term, and a standby has none
			p.Key = key
		}
		wasRecorded := open != nil && open.recorded
		open = &openProblem{Problem: p, since: c.rec.seq, replaces: wasRecorded}
		open.recorded = c.tell(line, p) || wasRecorded
		c.problems.open[key] = open
	}
	if lasts == nil {
		delete(c.problems.checks, key)
	} else {
		c.problems.checks[key] = lasts
	}
}

// endProblem ends a problem of tellWhile, if there is one.
func (c *Controller) endProblem(key string) {
	open := c.problems.open[key]
	if open == nil {
		return
	}
	delete(c.problems.open, key)
	delete(c.problems.checks, key)
	if open.recorded && open.Key != "" {
		c.rec.problemEnded(open.Problem, open.since == c.rec.seq && !open.replaces)
	}
}

// endPastProblems ends the problems that no longer last.
func (c *Controller) endPastProblems() {
	var past []string
	for key, lasts := range c.problems.checks {
		if !lasts() {
			past = append(past, key)
		}
	}
	slices.Sort(past)
	for _, key := range past {
		c.endProblem(key)
	}
}

// lastingProblems holds the problems of tellWhile, by key.
type lastingProblems struct {
	open   map[string]*openProblem
	checks map[string]func() bool
}

func newLastingProblems() lastingProblems {
	return lastingProblems{open: map[string]*openProblem{}, checks: map[string]func() bool{}}
}

type openProblem struct {
	Problem
	since    uint64 // the event that told it
	recorded bool   // a Record has a row with its key
	replaces bool   // an earlier one with its key was recorded
}

const (
	maxProblems    = 1000 // of one Record, besides those that end
	maxProblemText = 1000 // bytes; a reason may quote a znode
)

// problem adds a row to the record, and reports whether there was room.
func (r *recorder) problem(p Problem) bool {
	if !r.observed() {
		return false
	}
	if r.told == maxProblems {
		r.now.OmittedProblems++
		return false
	}
	r.told++
	r.now.Problems = append(r.now.Problems, p.shortened())
	return true
}

// problemEnded records the end of a lasting problem. If that was told in this event, it has not lasted after all.
func (r *recorder) problemEnded(p Problem, toldNow bool) {
	if toldNow {
		for i := range r.now.Problems {
			if row := &r.now.Problems[i]; row.Key == p.Key && !row.Ended {
				row.Key = ""
			}
		}
		return
	}
	p.Ended, p.Remedy = true, ""
	r.now.Problems = append(r.now.Problems, p.shortened())
}

func (p Problem) shortened() Problem {
	for _, text := range []*string{&p.Subject, &p.Reason, &p.Remedy} {
		if len(*text) > maxProblemText {
			*text = strings.ToValidUTF8((*text)[:maxProblemText], "") + "…"
		}
	}
	return p
}
