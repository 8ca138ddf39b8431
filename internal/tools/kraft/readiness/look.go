package readiness

import (
	"context"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// look is one application of the rules to a cluster and its files.
type look struct {
	Options
	*facts
	running     []*File          // what the brokers have answered
	servers     []*File          // Files, and running for the brokers without one
	health      []report.Finding // of doctor
	underRun    bool
	healthAbout map[string][]report.Finding // the same, by each of their objects

	names     []string // of all rules
	rule      *rule    // being applied
	findings  []report.Finding
	omissions []Omission
	explained map[symptom]bool // findings of doctor that a rule has taken over
	ignored   map[symptom]bool
	seen      map[symptom]bool // transient ones
	earlier   map[symptom]bool // seen by the first look; nil during it
	unsettled bool             // a second look may change the result
}

type symptom struct{ finding, about string }

// lookAt reads the tree and applies the rules. first is nil, or the look to confirm.
func lookAt(ctx context.Context, src zkmeta.Source, o Options, health *doctor.Report, first *look) (*look, error) {
	f, err := read(ctx, src)
	if err != nil {
		return nil, err
	}
	l := &look{Options: o, facts: f, names: Names(), health: health.Findings, underRun: health.UnderRun, healthAbout: map[string][]report.Finding{},
		explained: map[symptom]bool{}, ignored: map[symptom]bool{}, seen: map[symptom]bool{}}
	if first != nil { // ACLs take most of the time, and do not change by themselves
		l.earlier, l.access = first.seen, first.access
	} else if live, ok := src.(zkmeta.ACLSource); ok {
		if err := f.readACLs(ctx, live); err != nil {
			return nil, err
		}
	}
	l.addRunning(health.Answers)
	for _, f := range l.health {
		for _, about := range f.All {
			l.healthAbout[about] = append(l.healthAbout[about], f)
		}
	}
	for i := range rules {
		l.rule = &rules[i]
		l.rule.find(l)
	}
	return l, ctx.Err()
}

func (l *look) ignores(s symptom) bool {
	if slices.ContainsFunc(l.Ignore, func(p doctor.Pattern) bool { return p.Matches(s.finding, s.about) }) {
		l.ignored[s] = true
	}
	return l.ignored[s]
}

// lasts reports whether to report a state that a working cluster passes through,
// such as a new topic without an id: the first look, if any, must have seen it too.
func (l *look) lasts(about string) bool {
	s := symptom{l.rule.name, about}
	if l.ignores(s) {
		return false
	}
	l.seen[s] = true
	l.unsettled = l.unsettled || l.rule.severity != report.Info || l.FailOn == report.Info
	return l.earlier == nil || l.earlier[s]
}

// found reports whether the named rule, which comes earlier, has a finding.
func (l *look) found(name string) bool {
	return slices.ContainsFunc(l.findings, func(f report.Finding) bool { return f.Name == name })
}

// omit records that the current rule could not judge everything.
func (l *look) omit(format string, args ...any) {
	if o := (Omission{l.rule.name, fmt.Sprintf(format, args...)}); !slices.Contains(l.omissions, o) {
		l.omissions = append(l.omissions, o)
	}
}

// needs records an omission if something at or below the given paths is unknown.
func (l *look) needs(roots ...string) {
	for _, root := range roots {
		switch {
		case l.Redacted && zkmeta.SecretPath(root+"/"):
			l.omit(withoutSecrets)
		case slices.ContainsFunc(l.unreadable, func(p string) bool { return within(p, root) }):
			l.omit("could not read %s; log in with a JAAS file, --zk-tls-config-file or zkc.zk.digest, or give ZooKeeper's data directory to --snapshot", humanize.List(l.unreadable))
		}
	}
}

const withoutSecrets = "the snapshot has no users, ACLs, tokens and passwords; check the live cluster or ZooKeeper's data directory"

func within(p, root string) bool { return p == root || strings.HasPrefix(p, root+"/") }

// draft is a finding that is being completed. It is valid until the next one is added.
type draft struct {
	*report.Finding
	l *look
}

func (l *look) add(about, format string, args ...any) draft {
	return l.addAll([]string{about}, format, args...)
}

// addAll adds a finding about those objects that are not ignored. Without any, the
// draft is discarded.
func (l *look) addAll(about []string, format string, args ...any) draft {
	about = slices.DeleteFunc(slices.Clone(about), func(a string) bool { return l.ignores(symptom{l.rule.name, a}) })
	if len(about) == 0 {
		return draft{new(report.Finding), l}
	}
	l.findings = append(l.findings, report.NewFinding(l.rule.name, l.rule.severity, fmt.Sprintf(format, args...), about...))
	return draft{&l.findings[len(l.findings)-1], l}
}

// addNode adds a finding about one znode: what it has, and what follows from that.
func (l *look) addNode(path string, stat zkpaths.Stat, has, consequence string) draft {
	return l.add(shownPath(path), "it has %s; %s", has, consequence).evidence(path, stat, "%s", has)
}

func (d draft) evidence(path string, stat zkpaths.Stat, format string, args ...any) draft {
	d.Evidence = append(d.Evidence, report.Evidence{Path: shownPath(path), Version: stat.Version, Has: fmt.Sprintf(format, args...)})
	return d
}

func (d draft) severity(s report.Severity) draft {
	d.Severity = s
	return d
}

var (
	secretLine = regexp.MustCompile(`(?i)(password|secret|\.key|jaas\.config)[ :]`)
	harmless   = regexp.MustCompile(`^[\w .,:/$\\\[\]-]{0,300}$`)
)

// shown returns a key or a setting for a message, unless it may have swallowed a
// secret, as a line does that ends in a backslash.
func shown(text string) string {
	if !harmless.MatchString(text) || secretLine.MatchString(text) {
		return "(not shown)"
	}
	return text
}

// shownPath cuts the id of a delegation token short.
func shownPath(p string) string {
	if !strings.HasPrefix(p, zkpaths.DelegationTokens+"/") {
		return p
	}
	return fmt.Sprintf("%s/%.4s...", zkpaths.DelegationTokens, path.Base(p))
}
