package doctor

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Limits of the text report, unless all is asked for.
const (
	maxFindingsOfRule = 10
	maxCommandBytes   = 4000 // of one course of action
)

// FormatFindings returns findings as text. Unless style.All is set, it shortens long lists.
func FormatFindings(all []report.Finding, style report.Style) string {
	var b strings.Builder
	for _, findings := range groups(all, func(f report.Finding) string { return f.Name + string(f.Severity) }) {
		shown := findings
		if !style.All {
			shown = slicesx.Map(findings[:min(len(findings), maxFindingsOfRule)], abridged)
		}
		_ = report.PrintFindings(&b, shown, style) // a Builder does not fail
		if more := len(findings) - len(shown); more > 0 {
			fmt.Fprintf(&b, "and %d more of %s; --all prints them\n\n", more, findings[0].Name)
		}
	}
	return b.String()
}

// Print writes the report for people.
func (r *Report) Print(w io.Writer, style report.Style, took time.Duration) error {
	var b strings.Builder
	b.WriteString(FormatFindings(r.Findings, style))
	if len(r.Unreadable) > 0 {
		b.WriteString(report.Wrap("could not be read: ", "  ", humanize.List(r.Unreadable)))
	}
	if _, err := io.WriteString(w, b.String()); err != nil {
		return err
	}
	read := humanize.Counted(r.TopicsRead, "topic") + ", " + humanize.Counted(r.PartitionsRead, "partition") + ", " + humanize.Counted(len(r.BrokersRead), "broker")
	return report.PrintSummary(w, &r.Header, read, took)
}

// abridged leaves out the commands of long remedies. It never keeps a part of
// them, because running only some can do harm.
func abridged(f report.Finding) report.Finding {
	all := f.Remedy
	f.Remedy = nil
	for course := range courses(all) {
		size := 0
		for _, step := range course {
			size += len(step.Run)
		}
		if size > maxCommandBytes {
			course = []report.Remedy{{If: course[0].If, Do: fmt.Sprintf("%s (--all prints %s, %d kB)", course[0].Do, humanize.Counted(len(course), "command"), size/1000)}}
		}
		f.Remedy = append(f.Remedy, course...)
	}
	return f
}
