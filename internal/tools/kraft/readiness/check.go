package readiness

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Options configure Check. The zero value looks once and fails on errors.
type Options struct {
	doctor.Options

	Redacted bool    // the tree is a snapshot without secrets
	Files    []*File // of brokers and controllers
	// MetadataVersion is what the quorum is formatted with. The zero value stands
	// for what kafka-storage.sh chooses without --release-version.
	MetadataVersion kafka.ProtocolVersion

	noCluster bool // see CheckFiles
}

// Report is the result of Check. The errors that doctor finds come first.
type Report struct {
	report.Header
	Ready      bool         `json:"ready"` // as far as it was checked
	Phase      phase.Phase  `json:"phase,omitempty"`
	Files      []Server     `json:"files"`
	NotChecked []Omission   `json:"not_checked"`
	Gaps       []report.Gap `json:"gaps"` // NotChecked by reason, and what doctor did not check
	Progress

	read       string // how much, for the summary
	finalizing bool   // a controller's file asks whether it may
	sawBrokers bool   // some broker's settings, from its file or its answer

	noneAnswered     bool // brokers are registered, and none could be asked
	settingsWithheld bool // brokers have answered, but neither they nor a file gave their settings
}

// LacksBrokerSettings reports whether the brokers were asked, and neither an answer nor a file gave their settings.
func (r *Report) LacksBrokerSettings() bool {
	return !r.sawBrokers && (r.settingsWithheld || r.noneAnswered)
}

// Server says how a file was understood.
type Server struct {
	Path string          `json:"path"`
	Role Role            `json:"role"`
	ID   *kafka.BrokerID `json:"id"`
}

// Omission names a finding that could not be ruled out, and why.
type Omission struct {
	Finding string `json:"finding"`
	Because string `json:"because"`
}

// Unchecked returns the report of a check that got no further than doctor did.
func Unchecked(health *doctor.Report) *Report {
	r := &Report{Header: health.Header, Files: []Server{}, Gaps: []report.Gap{}, read: "nothing checked"}
	r.Report, r.Complete = "kraft-check", false
	for _, name := range Names() {
		r.NotChecked = append(r.NotChecked, Omission{name, "the cluster could not be read"})
	}
	return r
}

// Check judges the cluster below o.Source.Chroot in root; a snapshot holds only that
// part. The report is never nil.
func Check(ctx context.Context, root zkmeta.Source, o Options) (*Report, error) {
	o.FailOn = cmp.Or(o.FailOn, report.Error)
	src := root
	if o.Source.Kind != "snapshot" {
		src = zkmeta.Chroot(root, o.Source.Chroot)
	}
	all := o.Options
	all.Ignore, all.FailOn = nil, report.Error
	health, err := doctor.Check(ctx, root, all)
	if err != nil || health.Exit == report.NotACluster {
		return Unchecked(health), err
	}
	l, err := lookAt(ctx, src, o, health, nil)
	if err == nil && l.unsettled && o.Wait != nil {
		if err = o.Wait(ctx); err == nil {
			l, err = lookAt(ctx, src, o, health, l)
		}
	}
	if err != nil {
		health.Exit = report.Unreachable
		return Unchecked(health), err
	}
	r := l.report(health.Answers)
	r.Gaps = l.gaps(health.NotChecked)
	r.read = humanize.Counted(health.TopicsRead, "topic") + ", " + humanize.Counted(health.PartitionsRead, "partition") + ", " +
		humanize.Counted(len(health.BrokersRead), "broker") + ", " + humanize.Counted(len(o.Files), "file")
	return r, nil
}

// CheckFiles returns the findings about a set of files that need no cluster. If all
// brokers among them are in KRaft mode, the controllers may be without ZooKeeper.
func CheckFiles(ctx context.Context, files ...*File) ([]report.Finding, error) {
	empty := zkmeta.NewTree()
	empty.Put(zkmeta.Znode{Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(safeEpoch)})
	l, err := lookAt(ctx, empty, Options{Files: files, noCluster: true}, new(doctor.Report), nil)
	if err != nil {
		return nil, err
	}
	return l.findings, nil
}

func (l *look) report(answers *brokermeta.Cluster) *Report {
	r := &Report{Header: report.NewHeader("kraft-check", l.c), Phase: l.phase, Files: []Server{}, NotChecked: append([]Omission{}, l.omissions...)}
	for _, f := range l.Files {
		s := Server{Path: f.Path, Role: f.Role()}
		if id, ok := f.ID(); ok {
			s.ID = &id
		}
		r.Files = append(r.Files, s)
	}
	r.Progress, r.finalizing = l.progress(), slices.ContainsFunc(l.Files, l.finalizes)
	r.sawBrokers = slices.ContainsFunc(l.servers, func(f *File) bool { return f.Role() != Controller })
	illness := l.illness()
	r.Source, r.Ignored = l.Source.At(l.c.Zxid), len(l.ignored)
	r.noneAnswered = !l.ReachesBrokers && answers.NoneAnswered() != nil
	anyAnswered := answers != nil && slices.ContainsFunc(answers.Brokers, func(b brokermeta.Broker) bool { return b.Err == nil })
	r.settingsWithheld = anyAnswered && !r.sawBrokers && !r.Over
	r.Complete = len(l.unreadable) == 0 && !r.noneAnswered && !r.settingsWithheld
	r.Findings = append(r.Findings, l.findings...)
	r.Conclude(l.FailOn)
	if r.Findings = slices.Insert(r.Findings, 0, illness...); r.Has(l.FailOn) {
		r.Exit = report.Findings
	}
	r.Ready = r.Exit == report.OK && !r.Has(report.Error)
	return r
}

// gaps returns one entry for each reason of the omissions, followed by those of doctor.
func (l *look) gaps(ofDoctor []report.Gap) []report.Gap {
	var reasons []string
	findings := map[string][]string{}
	for _, o := range l.omissions {
		if findings[o.Because] == nil {
			reasons = append(reasons, o.Because)
		}
		findings[o.Because] = append(findings[o.Because], o.Finding)
	}
	gaps := []report.Gap{}
	for _, reason := range reasons {
		why, how, _ := strings.Cut(reason, "; ")
		gaps = append(gaps, report.Gap{What: humanize.List(findings[reason]) + " (" + why + ")", How: how})
	}
	return append(gaps, ofDoctor...)
}

// illness returns the errors of doctor that no rule here reports in its own words.
func (l *look) illness() (found []report.Finding) {
	for _, f := range l.health {
		if f.Severity != report.Error || slices.Contains(l.names, f.Name) || f.Name == "kraft-controller" {
			continue
		}
		f.All = slices.DeleteFunc(slices.Clone(f.All), func(about string) bool {
			return l.explained[symptom{f.Name, about}] || l.ignores(symptom{f.Name, about})
		})
		if len(f.All) > 0 {
			f.About, f.Count, f.Remedy = f.All[0], len(f.All), doctorsRemedies(f)
			found = append(found, f)
		}
	}
	return found
}
