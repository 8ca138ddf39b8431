package history

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// Headline returns the sentence for a place that has no rows below it, so it gives the problems' reasons itself.
func (l *Line) Headline() string {
	parts := slicesx.Map(l.ListedProblems(), problem.Problem.String)
	if l.Reassigned+len(l.added) == 0 || l.Error != "" {
		return l.sentence(parts)
	}
	if len(l.added) > 0 && !l.has(problem.Waits) { // the controller reports a wait only for a dead broker
		parts = append(parts, "the reassignment has started, and waits for "+timeline.BrokersText(l.added)+" to catch up")
	}
	if l.Reassigned > 0 {
		parts = append([]string{l.reassignedText()}, parts...)
	}
	return l.Reason() + " → " + strings.Join(parts, "; ") // its changes of leaders and ISRs would read like trouble
}

func (l *Line) sentence(problems []string) string {
	if effects := l.effectsAfter(problems); effects != "" {
		return l.Reason() + " → " + effects
	}
	return l.Reason()
}

// Text returns the line's summary for a terminal: its sentence, and the rows that stand below it.
// Unlike a page, it has every problem, since there is nothing to click on for the rest.
func (l *Line) Text() (sentence string, rows []string) {
	if report := l.Report(); report != "" {
		rows = append(rows, report)
	}
	rows = append(rows, slicesx.Map(l.NewProblems(), timeline.ProblemText)...)
	for _, c := range l.Listed() {
		rows = append(rows, c.Of()+": "+c.Says())
	}
	for _, f := range l.Folded() {
		rows = append(rows, f.Topic+": "+f.Says())
	}
	if more := l.More(); more > 0 {
		rows = append(rows, fmt.Sprintf("and %d more", more))
	}
	return l.sentence(l.problemsText()), rows
}
