package troubles

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

// diagnosis is doctor's report as JSON and as text. It and the types below keep an alternative's commands together.
type diagnosis struct {
	doctor.Report
	Findings []step `json:"findings"`
	text     string
}

type step struct {
	report.Finding
	Remedy []alternative `json:"remedy"`
}

type alternative struct {
	If  string `json:"if"`
	Do  string `json:"do"`
	Run string `json:"run"`
	report.Course

	commands []string // its own, and those of the remedies that continue it
}

func (c *cluster) runDoctor(flags ...string) string {
	out, _ := program.Run(c.T, append([]string{"doctor", "--zookeeper", c.zk.Addr()}, flags...)...)
	return out
}

func (c *cluster) decode(out string) (d diagnosis) {
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&d); err != nil {
		c.Fatalf("doctor: %v\n%s", err, out)
	}
	return d
}

// steps returns the errors and warnings in the order of the plan. Those without a remedy come last.
func (d diagnosis) steps() (all []step) {
	for _, s := range d.Plan {
		all = append(all, d.Findings[s.Index])
	}
	for i, f := range d.Findings {
		if !slices.ContainsFunc(d.Plan, func(s doctor.Step) bool { return s.Index == i }) {
			all = append(all, f)
		}
	}
	return slices.DeleteFunc(all, func(s step) bool { return s.Severity == report.Info })
}

func (d diagnosis) unfinished() bool { return len(d.Reassigning)+len(d.Deleting) > 0 }

func (s step) key() string { return s.Name + " " + s.About }

func (s step) alternatives() (all []alternative) {
	for _, r := range s.Remedy {
		if r.Do != "" || all == nil {
			all = append(all, r)
		}
		if last := &all[len(all)-1]; r.Run != "" {
			last.commands = append(last.commands, r.Run)
		}
	}
	return all
}

func (a alternative) String() string {
	if a.If == "" {
		return a.Do
	}
	return "if " + a.If + ": " + a.Do
}

// wordsBefore counts the words of a text that come before what an alternative says to do, so its condition
// is among them. It returns -1 if the text lacks the alternative.
func wordsBefore(text string, a alternative) int {
	before, _, found := strings.Cut(unwrapped(text), unwrapped(a.String()))
	if !found {
		return -1
	}
	return len(strings.Fields(before)) + len(strings.Fields(a.String())) - len(strings.Fields(a.Do))
}

// wordsBeforeStart counts the words before "start it", or returns -1. "Do not start it" is no such advice.
func wordsBeforeStart(text string) int {
	words := strings.Fields(unwrapped(text))
	for i := 1; i+1 < len(words); i++ {
		if words[i-1] != "not" && words[i] == "start" && strings.TrimRight(words[i+1], ",;.") == "it" {
			return i
		}
	}
	return -1
}

func unwrapped(text string) string { return strings.ToLower(strings.Join(strings.Fields(text), " ")) }

func TestWordsAreCounted(t *testing.T) {
	const text = "error  broker 2: do not start it\n  - if it has\n    its disks: start\n    it, then wait\n"
	for _, tt := range []struct {
		alternative
		want int
	}{
		{alternative{If: "it has its disks", Do: "start it, then wait"}, 13},
		{alternative{Do: "then wait"}, 15},
		{alternative{If: "it has no disks", Do: "start it"}, -1},
	} {
		if got := wordsBefore(text, tt.alternative); got != tt.want {
			t.Errorf("%d words come before %q, want %d", got, tt.alternative, tt.want)
		}
	}
	if got := wordsBeforeStart(text); got != 13 {
		t.Errorf(`%d words come before "start it", want 13`, got)
	}
}
