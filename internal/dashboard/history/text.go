package history

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// Headline returns the sentence for a place that has no rows below it, so it gives the problems' reasons itself.
func (l *Line) Headline() string {
	problems := slicesx.Map(l.ListedProblems(), controller.Problem.String)
	if l.Reassigned > 0 && l.Error == "" { // its changes of leaders and ISRs would read like trouble
		return l.Reason() + " → " + strings.Join(append([]string{l.reassignedText()}, problems...), "; ")
	}
	return l.sentence(problems)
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
	for _, p := range l.Problems {
		if !p.Ended {
			rows = append(rows, timeline.ProblemText(p))
		}
	}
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
