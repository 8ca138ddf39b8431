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
  - give a broker process.roles before the phase is dual-write
  - finalize it while a broker is still in ZooKeeper mode; Kafka does not prevent that

`

// Print writes the report for people. rehearse is the command that it recommends next.
func (r *Report) Print(w io.Writer, style report.Style, took time.Duration, rehearse string) error {
	var b strings.Builder
	b.WriteString(doctor.FormatFindings(r.Findings, style))
	header := r.Header
	if !slices.Contains([]report.Exit{report.Unreachable, report.NotACluster, report.Refused, report.Interrupted, report.Usage}, r.Exit) {
		if !r.Over {
			b.WriteString(cautions)
		}
		b.WriteString(r.servers())
		header.NotChecked = r.Gaps
	}
	if r.Phase != "" && r.Phase != phase.None {
		fmt.Fprintf(&b, "phase of the migration: %s\n", r.Phase)
	}
	_ = report.PrintSummary(&b, &header, r.read, took) // a Builder does not fail
	_, err := fmt.Fprintln(w, b.String()+r.verdict(rehearse))
	return err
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
	case r.Ready && r.Over:
		return "over: " + phase.OverMeaning
	case r.finalizing && r.Ready && r.MayFinalize:
		return "yes, you may finalize: every broker runs in KRaft mode; you cannot roll back after that"
	case r.finalizing && !r.Over && !r.MayFinalize:
		return "no, do not finalize: " + report.Printable(strings.Join(r.Obstacles, ", and "))
	case r.Ready && r.Phase == phase.DualWrite:
		return "migrating: the metadata has been copied, and KRaft writes every change to ZooKeeper" + r.remaining()
	case r.Ready && r.Phase == phase.Prepared && r.In(ZooKeeperMode) != nil:
		return "waiting: the copy begins once you have restarted " + humanize.Brokers(r.In(ZooKeeperMode)) + " in migration mode"
	case r.Ready && r.Phase == phase.Prepared:
		return "waiting: the copy begins once every broker has registered with the quorum; the active KRaft controller's log says which have not"
	case r.Ready:
		return "ready: " + r.scope() + "rehearse it with " + report.Printable(rehearse)
	case n[report.Error] == 0 && r.Exit != report.Findings && r.noneAnswered:
		return "not ready: no broker could be asked"
	case n[report.Error] == 0 && r.Exit != report.Findings && r.settingsWithheld:
		return "not ready: no broker has described its settings; give --server-properties, or --command-config for a user with DescribeConfigs on the cluster"
	case n[report.Error] == 0 && r.Exit != report.Findings:
		return "not ready: the cluster could not be read in full"
	}
	return "not ready: " + humanize.Counted(n[report.Error], "error") + ", " + humanize.Counted(n[report.Warning], "warning")
}

// scope keeps "ready" from covering what was not seen.
func (r *Report) scope() string {
	var unseen []string
	if !r.sawBrokers {
		unseen = append(unseen, "the brokers' settings")
	}
	if !slices.ContainsFunc(r.Files, func(s Server) bool { return s.Role == Controller }) {
		unseen = append(unseen, "the controllers' settings")
	}
	switch {
	case unseen != nil:
		return "as far as checked, which excludes " + strings.Join(unseen, " and ") + "; "
	case len(r.Gaps) > 0:
		return "as far as checked; "
	}
	return ""
}

func (r *Report) remaining() string {
	if ids := r.In(ZooKeeperMode, MigrationMode, Down); ids != nil {
		return "; not yet seen in KRaft mode: " + humanize.Brokers(ids)
	}
	return ""
}
