package timeline

import (
	"bufio"
	"fmt"
	"io"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Table prints events for people, in the local time zone.
type Table struct {
	Full     bool // list all changes and transitions of an event, not only the first few
	day, run string
}

const (
	tableRows   = 8
	tableIndent = "                      "
)

// Print writes events. It may be called again with later ones.
func (t *Table) Print(w io.Writer, all []*Event) error {
	out := bufio.NewWriter(w)
	for _, e := range all {
		t.heading(out, e)
		seq := "-"
		if e.Seq > 0 {
			seq = strconv.FormatUint(e.Seq, 10)
		}
		out.WriteString(report.Wrap(fmt.Sprintf("%s %5s  ", e.Time.Local().Format(clockLayout), seq), tableIndent+"  ", join(": ", e.Name, e.Because)))
		line := func(text string) { out.WriteString(report.Wrap(tableIndent, tableIndent+"  ", text)) }
		list := func(n int, noun string, text func(int) string) {
			for i := range n {
				if i == tableRows && !t.Full {
					line(fmt.Sprintf("and %s (--all lists them)", humanize.Counted(n-i, "more "+noun)))
					return
				}
				line(text(i))
			}
		}
		list(len(e.Problems), "problem", func(i int) string { return ProblemText(e.Problems[i]) })
		if e.MoreProblems > 0 {
			line("the controller's log counts " + humanize.Counted(e.MoreProblems, "more problem"))
		}
		list(len(e.Changes), "change", func(i int) string { return e.Changes[i].text() })
		for _, text := range transitionLines(&e.List, t.Full) {
			line(text)
		}
		list(len(e.Failures), "failure", func(i int) string { return e.Failures[i].Partition + " failed: " + e.Failures[i].Error })
		list(len(e.ReplicaChanges), "replica change", func(i int) string { return e.ReplicaChanges[i].text() })
		if e.Source == FromAdmin && len(e.ReplicaChanges) == listedRows {
			line(fmt.Sprintf("the process keeps only the first %d replica changes of an event", listedRows))
		}
		list(len(e.Writes), "write", func(i int) string { return e.Writes[i].Op + " " + e.Writes[i].Path })
		if len(e.Requests) > 0 {
			line(toldText(recipients(e.Requests)))
		}
		if e.Result != nil {
			line(e.Result.String())
		}
		if e.Error != "" {
			line("error: " + e.Error)
		}
	}
	return out.Flush()
}

// PrintUnresolved writes the problems that still last, if there are any.
func (t *Table) PrintUnresolved(w io.Writer, all []Unresolved) error {
	if len(all) == 0 {
		return nil
	}
	out := bufio.NewWriter(w)
	out.WriteString("== unresolved\n")
	for i, u := range all {
		if i == 3*tableRows && !t.Full {
			fmt.Fprintf(out, "%sand %d more (--all lists them)\n", tableIndent, len(all)-i)
			break
		}
		out.WriteString(report.Wrap(fmt.Sprintf("%s %5d  ", u.Since.Local().Format(clockLayout), u.Seq), tableIndent+"  ", ProblemText(u.Problem)))
	}
	return out.Flush()
}

// heading names the day and the run when either changes.
func (t *Table) heading(w io.Writer, e *Event) {
	day, run := e.Time.Local().Format("2006-01-02 MST"), t.run
	if e.Source == FromImport {
		run = "ZooKeeper's log"
	} else if e.Seq > 0 {
		run = "run " + e.Run
		if e.Controller != unknown && e.Source != FromForm1 {
			run += " of " + ControllerText(e.Controller)
		}
	}
	if day != t.day || run != t.run {
		fmt.Fprint(w, report.Wrap("== ", "   ", join(", ", day, run)))
	}
	t.day, t.run = day, run
}
