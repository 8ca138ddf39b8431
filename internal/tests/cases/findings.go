package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// bookkeeping lists the log fields that are left out of matching, because their numbers could match
// by accident.
var bookkeeping = []string{"controller_id", "controller_epoch", "event", "seq", "zk_version"}

// says reports whether text contains words. Numbers match as a whole, so 4 is not found in 14.
func says(text, words string) bool {
	if words == "" || strings.Trim(words, "0123456789") != "" {
		return strings.Contains(text, words)
	}
	return regexp.MustCompile(`(^|[^0-9])` + words + `($|[^0-9])`).MatchString(text)
}

// concerns reports whether f has the expected name, if one is given, and object.
func (e expectedError) concerns(f report.Finding) bool {
	return f.Name == cmp.Or(e.Kind, f.Name) && slices.Contains(f.All, e.About)
}

// metBy looks for Says in the finding as it is printed: object and text.
func (e expectedError) metBy(f report.Finding) bool {
	return e.concerns(f) && f.Severity == cmp.Or(report.Severity(e.Severity), report.Error) && says(e.About+": "+f.Says, e.Says)
}

// expectErrors checks each error against the findings that concern it. If there are none, a
// log line or an answer must contain both About and Says.
func (p *player) expectErrors(want []expectedError) {
	if len(want) == 0 {
		return
	}
	reported := p.reported()
	for _, e := range want {
		limit := logrus.WarnLevel
		if e.Severity == "info" {
			limit = logrus.InfoLevel
		}
		found := slices.ContainsFunc(reported, func(r problem) bool {
			return r.level <= limit && strings.Contains(r.text, e.About) && says(r.text, e.Says)
		})
		switch {
		case slices.ContainsFunc(p.findings, e.metBy):
		case slices.ContainsFunc(p.findings, e.concerns):
			p.fail("%s about %s: expected severity %s and the text %q; tools reported %s", e.Kind, e.About, cmp.Or(e.Severity, "error"), e.Says, p.toolTexts())
		case found:
		default:
			p.fail("nothing reported names %q and says %q (%s); tools reported %s", e.About, e.Says, e.Kind, p.toolTexts())
		}
	}
}

func (p *player) toolTexts() string {
	out := []string{}
	for _, f := range p.findings {
		out = append(out, fmt.Sprintf("%s %s %s: %s", f.Severity, f.Name, humanize.List(f.All), f.Says))
	}
	for _, problem := range p.problems {
		out = append(out, problem.text)
	}
	return asJSON(out)
}

// fieldsOf returns the sorted field names of a log entry, without bookkeeping.
func fieldsOf(all logrus.Fields) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(k string) bool { return slices.Contains(bookkeeping, k) })
}
