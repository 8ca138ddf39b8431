package readiness

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

const cautions = `while the migration runs, do not:
  - write znodes, or delete /controller
  - change metadata.version
  - set client-metrics or group configurations
  - finalize it while a broker is still in ZooKeeper mode; Kafka does not prevent that

`

// Print writes the report for people. rehearse is the command that it recommends next.
func (r *Report) Print(w io.Writer, style report.Style, took time.Duration, rehearse string) error {
	var b strings.Builder
	b.WriteString(doctor.FormatFindings(r.Findings, style))
	if !slices.Contains([]report.Exit{report.Unreachable, report.NotACluster, report.Refused, report.Interrupted, report.Usage}, r.Exit) {
		b.WriteString(r.omissions() + cautions + r.servers())
	}
	if r.Phase != "" && r.Phase != phase.None {
		fmt.Fprintf(&b, "phase of the migration: %s\n", r.Phase)
	}
	_ = report.PrintSummary(&b, &r.Header, r.read, took) // a Builder does not fail
	_, err := fmt.Fprintln(w, b.String()+r.verdict(rehearse))
	return err
}

func (r *Report) omissions() string {
	if len(r.NotChecked) == 0 {
		return ""
	}
	var reasons []string
	findings := map[string][]string{}
	for _, o := range r.NotChecked {
		if findings[o.Because] == nil {
			reasons = append(reasons, o.Because)
		}
		findings[o.Because] = append(findings[o.Because], o.Finding)
	}
	text := "not checked:\n"
	for _, reason := range reasons {
		text += report.Wrap("  - ", "    ", reason) + report.Wrap("    ", "     ", "("+strings.Join(findings[reason], ", ")+")")
	}
	return text + "\n"
}

func (r *Report) servers() (text string) {
	paths := map[Role][]string{}
	for _, s := range r.Files {
		paths[s.Role] = append(paths[s.Role], s.Path)
	}
	for _, role := range []Role{Broker, KRaftBroker, Controller} {
		if paths[role] != nil {
			text += report.Wrap(string(role)+" files: ", "  ", humanize.List(paths[role]))
		}
	}
	return text
}

func (r *Report) verdict(rehearse string) string {
	n := map[report.Severity]int{}
	for _, f := range r.Findings {
		n[f.Severity]++
	}
	switch {
	case r.Ready && r.Phase == phase.DualWrite:
		return "migrating: the metadata has been copied, and KRaft writes every change to ZooKeeper"
	case r.Ready:
		return "ready: rehearse it with " + report.Printable(rehearse)
	case n[report.Error] == 0 && r.Exit != report.Findings:
		return "not ready: the cluster could not be read in full"
	}
	return "not ready: " + humanize.Counted(n[report.Error], "error") + ", " + humanize.Counted(n[report.Warning], "warning")
}
