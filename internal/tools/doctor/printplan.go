package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// formatPlan returns the remedies of findings as numbered steps. Unless style.All is set, it prints only the first in
// full (see InFull), since that often cures or changes the later ones.
func formatPlan(steps []report.Finding, style report.Style) string {
	if style.All {
		return formatWholePlan(steps)
	}
	steps = slicesx.Filter(steps, func(f report.Finding) bool { return f.Severity != report.Info })
	if len(steps) == 0 {
		return ""
	}
	n := InFull(steps)
	full := steps[:n]
	text := "What to do:\n\n"
	if slices.ContainsFunc(full, hasCases) {
		text = "What to do; take the first case that is true:\n\n"
	}
	number := 0
	text += formatByRule(full, style, func(f report.Finding) string {
		number++
		return formatStep(number, f)
	})
	if advice := throttleAdviceFor(slicesx.Map(full, abridged)...); advice != "" {
		text += report.Wrap("", "", advice) + "\n"
	}
	if n == len(steps) {
		return text
	}
	later := formatByRule(steps[n:], style, func(f report.Finding) string {
		n++
		return report.Wrap(fmt.Sprintf("%d. %s  ", n, f.Name), "   ", f.Subject(1)+likelyWork(f))
	})
	return text + "Then run doctor again. These steps may remain; --all prints their cases and cautions:\n" + strings.TrimRight(later, "\n") + "\n\n"
}

// InFull returns how many of a plan's steps the short report prints in full. That is the first, unless one of its
// alternatives leaves the work to later steps: its reader would then get the same report for ever.
func InFull(steps []report.Finding) int {
	goesOn := func(r report.Remedy) bool { return r.Course != nil && r.Question && !r.Rerun && r.First == nil }
	n := 1
	for n < len(steps) && slices.ContainsFunc(steps[n-1].Remedy, goesOn) {
		n++
	}
	return min(n, len(steps))
}

func hasCases(f report.Finding) bool {
	return slices.ContainsFunc(f.Remedy, func(r report.Remedy) bool { return r.If != "" })
}

func formatWholePlan(steps []report.Finding) string {
	if len(steps) == 0 {
		return ""
	}
	intro := "What to do, in this order; at each step, take the first case that is true. Run doctor again at once where a step says so " +
		"or a command fails, and after a step that may have cured later ones. " + throttleAdviceFor(steps...)
	var b strings.Builder
	b.WriteString(report.Wrap("", "", intro) + "\n")
	for i, f := range steps {
		b.WriteString(formatStep(i+1, f))
	}
	return b.String()
}

// formatStep names only the first objects of the step, since its finding has the others.
func formatStep(n int, f report.Finding) string {
	return report.Wrap(fmt.Sprintf("%d. %s  ", n, f.Name), "   ", f.Subject(1)) + report.FormatRemedies("   ", f.Remedy) + "\n"
}

// likelyWork returns a hint at the likeliest case of a step, or "" if a few words could mislead.
func likelyWork(f report.Finding) string {
	k := f.Remedy[0].Course
	if k == nil || len(k.Actions) == 0 || k.GivesUp != nil {
		return ""
	}
	var work string
	switch first, last := k.Actions[0], k.Actions[len(k.Actions)-1]; {
	case first.Kind == report.StartBroker:
		work = "start " + humanize.Brokers(first.Brokers)
	case first.Kind == report.StopBroker && last.Kind == report.StartBroker:
		work = "repair and restart " + humanize.Brokers(first.Brokers)
	case last.Kind == report.Reassign:
		work = "reassign"
	case last.Kind == report.ElectPreferred:
		work = "elect the preferred leaders"
	default:
		return ""
	}
	if k.First != nil {
		work += ", but only after a check"
	}
	return ": probably " + work
}

func throttleAdviceFor(steps ...report.Finding) string {
	for _, f := range steps {
		for _, r := range f.Remedy {
			if advice := ThrottleAdvice(r.Run); advice != "" {
				return advice
			}
		}
	}
	return ""
}

// ThrottleAdvice returns the sentence that explains THROTTLE, or "" if the commands do not read it.
func ThrottleAdvice(commands string) string {
	if !strings.Contains(commands, throttleFlag) {
		return ""
	}
	return "To limit the copying of replicas, first set THROTTLE to bytes a second for each broker."
}
