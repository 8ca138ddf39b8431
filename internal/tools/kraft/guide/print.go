package guide

import (
	"fmt"
	"io"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Print writes the status for people.
func (s *Status) Print(w io.Writer, style report.Style) error {
	var b strings.Builder
	line := func(label, text string) {
		b.WriteString(report.Wrap(fmt.Sprintf("%-16s ", label), strings.Repeat(" ", 17), text))
	}
	server := func(kind string, s Server, more string) {
		text := string(s.Mode) + more
		if s.Address != "" {
			text += ", at " + s.Address
		}
		if s.Trouble != "" {
			text += ": " + s.Trouble
		}
		line(fmt.Sprint(kind, " ", s.ID), text)
	}
	switch {
	case s.Finished:
		line("phase", "finished: brokers and controllers run without ZooKeeper")
	case s.Phase != "":
		line("phase", string(s.Phase)+": "+s.Phase.Meaning())
	}
	for _, broker := range s.Brokers {
		server("broker", broker, "")
	}
	for _, c := range s.Controllers {
		if c.Active {
			server("controller", c.Server, " (active)")
		} else {
			server("controller", c.Server, "")
		}
	}
	b.WriteString("\n")
	_ = report.PrintFindings(&b, s.Findings, style) // a Builder does not fail
	if s.Next != nil {
		b.WriteString(report.Wrap("next: ", "      ", s.Next.Says))
		for i, a := range s.Next.Actions {
			b.WriteString(report.Wrap(fmt.Sprintf("  %d. ", i+1), "     ", a.Do))
			if text := a.Run + a.File; text != "" {
				b.WriteString("       " + report.Printable(text) + "\n")
			}
		}
		b.WriteString("\n")
	}
	for _, gap := range s.NotChecked {
		b.WriteString(report.Wrap("not checked: ", "  ", gap.What+"; "+gap.How))
	}
	if s.MayFinalize {
		b.WriteString("may I finalize? yes\n")
	} else {
		b.WriteString("may I finalize? no\n")
	}
	for _, obstacle := range s.Obstacles {
		b.WriteString(report.Wrap("  - ", "    ", obstacle))
	}
	_, err := io.WriteString(w, b.String())
	return err
}
