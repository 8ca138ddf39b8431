package doctor

import (
	"iter"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// finding is a report.Finding with the courses that its rule proposes. Its Remedy is what judge makes of those.
type finding struct {
	report.Finding
	courses []course
}

// course is one alternative of a remedy.
type course struct {
	when    condition
	do      string
	actions []action

	// Set by judge.
	first    []report.Check
	before   []string // first, in words
	givesUp  []string
	question bool
}

// condition is what must hold for a course to apply. The judge relies on the facts in it.
type condition []report.Condition

func inWords(says string) condition {
	switch says {
	case "":
		return nil
	case "not":
		return condition{{Fact: report.Otherwise, Says: says}}
	}
	return condition{{Fact: report.InWords, Says: says}}
}

func fact(kind report.Fact, says string, brokers ids, ps []partition) condition {
	c := report.Condition{Fact: kind, Brokers: brokers, Says: says}
	if len(ps) > 0 {
		c.Partitions = names(ps)
	}
	return condition{c}
}

// disksKept holds if one of the brokers has its records, or those of ps if any are given.
func disksKept(says string, brokers ids, ps ...partition) condition {
	return fact(report.DisksKept, says, brokers, ps)
}

// disksLost holds if none has.
func disksLost(says string, brokers ids, ps ...partition) condition {
	return fact(report.DisksLost, says, brokers, ps)
}

func canComeBack(brokers ids, ps ...partition) condition {
	return disksKept(anyOf(brokers)+" can come back with its disks", brokers, ps...)
}

// anyOf returns "broker 1 or 2".
func anyOf(brokers ids) string {
	return "broker " + strings.Join(slicesx.Map(brokers, humanize.Number), " or ")
}

func (c condition) and(other condition) condition { return slices.Concat(c, other) }

func (c condition) String() string {
	return strings.Join(slicesx.Map(c, func(part report.Condition) string { return part.Says }), ", and ")
}

// remedy adds a course whose condition means nothing to the judge.
func (d draft) remedy(condition, do string, actions ...action) draft {
	return d.remedyIf(inWords(condition), do, actions...)
}

// remedyIf adds a course, whose actions are done in order. Words that have the reader start or
// stop a broker need that action too, or the judge does not see them.
func (d draft) remedyIf(when condition, do string, actions ...action) draft {
	d.courses = append(d.courses, course{when: when, do: do, actions: slicesx.Filter(actions, func(a action) bool { return a.kind != "" })})
	return d
}

// prepend puts an alternative before all others. What had no condition must not seem to continue it.
func (f *finding) prepend(first course) {
	if len(f.courses) > 0 && f.courses[0].when == nil {
		f.courses[0].when = inWords("not")
	}
	f.courses = slices.Insert(f.courses, 0, first)
}

func (k course) has(kinds ...report.ActionKind) bool {
	return slices.ContainsFunc(k.actions, func(a action) bool { return slices.Contains(kinds, a.kind) })
}

// includes reports whether a course has all the actions of another.
func (k course) includes(other course) bool {
	return !slices.ContainsFunc(other.actions, func(a action) bool {
		return !slices.ContainsFunc(k.actions, func(own action) bool { return own.kind == a.kind && own.line == a.line })
	})
}

func (k course) writes() bool { return slices.ContainsFunc(k.actions, action.writes) }

// withheld returns the course without its actions, and with the reason.
func (k course) withheld(why string) course {
	return course{when: k.when, do: k.do + " (" + why + ")", question: true}
}

func (k course) withoutElection(when string) course {
	k.actions = slicesx.Filter(k.actions, func(a action) bool { return a.kind != report.ElectController })
	k.do += "; leave the election " + when
	return k
}

func (k course) words() string {
	if k.before == nil {
		return k.do
	}
	return "FIRST " + strings.Join(k.before, "; and ") + "; then " + k.do
}

// remedies returns the course as a report has it: the words with the first command, and then the other commands.
func (k course) remedies() []report.Remedy {
	all := []report.Remedy{{If: k.when.String(), Do: k.words(), Course: &report.Course{When: k.when, First: k.first, GivesUp: k.givesUp,
		Question: k.question, Rerun: strings.Contains(k.do, beforeLaterSteps) || strings.HasSuffix(k.do, "run doctor again")}}}
	for _, a := range k.actions {
		all[0].Actions = append(all[0].Actions, a.public())
		switch {
		case a.line == "":
		case all[0].Run == "":
			all[0].Run = a.line
		default:
			all = append(all, report.Remedy{Run: a.line})
		}
	}
	return all
}

// courses yields each course of a report: a remedy with the commands that continue it.
func courses(remedies []report.Remedy) iter.Seq[[]report.Remedy] {
	return func(yield func([]report.Remedy) bool) {
		start := 0
		for end := 1; end <= len(remedies); end++ {
			if end < len(remedies) && remedies[end].Do == "" {
				continue
			}
			if !yield(remedies[start:end]) {
				return
			}
			start = end
		}
	}
}
