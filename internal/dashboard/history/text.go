package history

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// Text returns the line's summary for a terminal: its sentence, and the rows that stand below it.
// Unlike a page, it has every problem, since there is nothing to click on for the rest.
func (l *Line) Text() (sentence string, rows []string) {
	sentence = l.Reason()
	if effects := l.Effects(); effects != "" {
		sentence += " → " + effects
	}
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
	return sentence, rows
}
