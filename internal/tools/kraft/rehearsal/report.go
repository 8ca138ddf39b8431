package rehearsal

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Report is the result of a trial. Its steps are check, copy, start, register, migrate, compare,
// change, failover and back. The kind of a failure decides the exit code:
//
//   - 1 for kraft-stuck, kraft-died, differs, not-led, registration-refused, change-refused and no-cluster-id.
//   - 1, with Complete false, for rehearsal-failed, and for kraft-died if the JVM was killed or ran out of resources.
//   - 2 for either of those two if a disk is full, a port is in use or a jar is missing.
//   - 3 for timed-out.
//   - 5 for unknown-record, and for rehearsal-failed if znodes could not be read.
//
// It is also 5 if the brokers were asked, and none has described its settings.
type Report struct {
	report.Header
	Kafka       string                                `json:"kafka"`
	NotChecked  []readiness.Omission                  `json:"not_checked"`
	Assumed     []string                              `json:"assumed"`
	Steps       []Step                                `json:"steps"`
	Failure     *Failure                              `json:"failure"`
	States      []State                               `json:"states"`
	Records     map[string]int                        `json:"records"`   // copied into the log, by type
	ZKWrites    map[string]int                        `json:"zk_writes"` // right after the copy, by Kafka's names
	Differences []metadatalog.Difference              `json:"differences"`
	Requests    map[kafka.BrokerID]map[string]Traffic `json:"requests"`
	Heap        int64                                 `json:"heap"`      // the limit, in bytes
	HeapPeak    int64                                 `json:"heap_peak"` // the most bytes in use after a garbage collection
	Log         string                                `json:"log,omitempty"`

	lacksBrokerSettings bool // the brokers were asked in vain
}

// Step is a step that was begun.
type Step struct {
	Step    string  `json:"step"`
	OK      bool    `json:"ok"`
	Seconds float64 `json:"seconds"`
	Says    string  `json:"says"`
}

// String returns the step's line, with its line break.
func (s Step) String() string {
	return report.Wrap(fmt.Sprintf("%-10s", s.Step), strings.Repeat(" ", 10), s.Says)
}

// State is a state of the driver, and when it began, counted from the start of the JVM.
type State struct {
	State   kraftprocess.State `json:"state"`
	Seconds float64            `json:"seconds"`
}

// Failure describes a failed step after the check.
type Failure struct {
	Step      string             `json:"step"`
	Kind      string             `json:"kind"`    // such as kraft-died
	Finding   string             `json:"finding"` // that of the check which explains it, or else Kind
	Says      string             `json:"says"`
	State     kraftprocess.State `json:"state,omitempty"`
	Line      string             `json:"line,omitempty"` // of the KRaft controller's log
	Exception string             `json:"exception,omitempty"`
	Cause     string             `json:"cause,omitempty"`

	brief      string // already in the line of the step
	unfinished bool
}

func seconds(d time.Duration) float64 { return float64(d.Milliseconds()) / 1000 }

func newReport(version string) *Report {
	return &Report{Header: report.Header{Report: "kraft-rehearsal", Schema: 1, Exit: report.OK, Findings: []report.Finding{}}, Kafka: version,
		NotChecked: []readiness.Omission{}, Assumed: []string{}, Steps: []Step{}, States: []State{}, Records: map[string]int{},
		ZKWrites: map[string]int{}, Differences: []metadatalog.Difference{}, Requests: map[kafka.BrokerID]map[string]Traffic{}}
}

// Unread returns the report of a trial whose cluster could not be read.
func (t *Trial) Unread(h report.Header) *Report {
	r := t.report
	r.Source, r.Exit, r.Complete, r.Accepted = h.Source, h.Exit, false, new(false)
	r.Findings = append(r.Findings, h.Findings...)
	return r
}

// adopt takes over the results of the check.
func (r *Report) adopt(checked *readiness.Report) {
	r.Source, r.Controller, r.Complete, r.Ignored = checked.Source, checked.Controller, checked.Complete, checked.Ignored
	r.Findings, r.NotChecked = append(r.Findings, checked.Findings...), append(r.NotChecked, checked.NotChecked...)
	r.lacksBrokerSettings = checked.LacksBrokerSettings()
	if checked.Exit == report.NotACluster {
		r.Exit = checked.Exit
	}
}

func (r *Report) add(name string, severity report.Severity, says, remedy string, about ...string) {
	f := report.NewFinding(name, severity, says, about...)
	f.Remedy = []report.Remedy{{Do: remedy}}
	r.Findings = append(r.Findings, f)
}

// objects returns what the findings with the given name are about.
func (r *Report) objects(name string) (all []string) {
	for _, f := range r.Findings {
		if f.Name == name {
			all = append(all, f.All...)
		}
	}
	return all
}

func (r *Report) assume(text string) { r.Assumed = append(r.Assumed, text) }

func (r *Report) conclude() {
	r.Conclude(report.Error)
	r.Accepted = new(r.Exit == report.OK)
}

func (r *Report) totals() string {
	count := map[report.Severity]int{}
	for _, f := range r.Findings {
		count[f.Severity]++
	}
	return humanize.Counted(count[report.Error], "error") + ", " + humanize.Counted(count[report.Warning], "warning")
}

// Print writes what follows the lines of the steps.
func (r *Report) Print(w io.Writer, style report.Style) error {
	var b strings.Builder
	line := func(label, text string) {
		if text != "" {
			b.WriteString(report.Wrap(label, "    ", text))
		}
	}
	if f := r.Failure; f != nil {
		if f.Finding != f.Kind { // otherwise its finding says the same
			line("  ", strings.TrimPrefix(f.Says, f.brief+"; "))
		}
		line("  its log: ", shorten(f.Line))
		line("  ", shorten(f.Exception))
		if !strings.Contains(f.Exception, f.Cause) {
			line("  caused by ", shorten(f.Cause))
		}
	}
	const shown = 8
	for _, d := range r.Differences[:min(len(r.Differences), shown)] {
		line("  ", d.String())
	}
	if more := len(r.Differences) - shown; more > 0 {
		line("  ", fmt.Sprintf("and %d more; -o json lists all", more))
	}
	b.WriteString("\n")
	b.WriteString(doctor.FormatFindings(r.Findings, style))
	for _, text := range r.Assumed {
		line("assumed: ", text)
	}
	var omitted []string
	for _, o := range r.NotChecked {
		omitted = append(omitted, o.Finding)
	}
	if r.Exit == report.OK {
		line("not checked (kraft check says why): ", strings.Join(slices.Compact(omitted), ", "))
	}
	line("log: ", r.Log)
	b.WriteString(report.Wrap("", "", r.verdict()))
	_, err := io.WriteString(w, b.String())
	return err
}

func shorten(text string) string {
	if runes := []rune(text); len(runes) > 300 {
		return string(runes[:300]) + "…"
	}
	return text
}

func (r *Report) verdict() string {
	switch last := r.Steps[len(r.Steps)-1]; {
	case r.Exit == report.OK && last.Step != "back":
		return "it would migrate; the steps after " + last.Step + " were left out"
	case r.Exit == report.OK:
		return "it would migrate (times are this machine's; the brokers, disks and network took no part)"
	case r.Exit == report.Incomplete && r.lacksBrokerSettings:
		return "no verdict: no broker has described its settings, which can rule out a migration; give the brokers' files with --server-properties"
	case r.Exit != report.Findings || r.Failure != nil && r.Failure.unfinished:
		return "no verdict: the rehearsal is incomplete"
	case r.Failure != nil:
		return "it would not migrate safely: " + r.Failure.Finding
	case r.Controller != nil && r.Controller.KRaft:
		return "not ready: a KRaft controller holds /controller; kraft check shows the phase of that migration"
	case last.OK:
		return "not ready: every step passed, but the check found " + r.totals()
	}
	return "not ready: " + r.totals() + "; --anyway shows what a KRaft controller would do"
}
