package troubles

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

// diagnosis is doctor's report as JSON and as text. It and the types below keep an alternative's commands together.
type diagnosis struct {
	doctor.Report
	Findings []step `json:"findings"`
	text     string
	printed  []report.Finding // the steps as the text has them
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

// read adds the default text to the JSON of another run. It fails if the two differ in their first steps.
func (d *diagnosis) read(text string) (err error) {
	plan := slicesx.Map(d.Plan, func(s doctor.Step) report.Finding {
		f := d.Findings[s.Index].Finding
		for _, a := range d.Findings[s.Index].Remedy {
			f.Remedy = append(f.Remedy, report.Remedy{If: a.If, Do: a.Do, Run: a.Run, Course: &a.Course})
		}
		return f
	})
	d.text = text
	d.printed, err = advicetest.AsPrinted(text, plan)
	return err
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

// wordsBefore counts the words of a text that come before a phrase. It returns -1 if the text lacks the phrase.
func wordsBefore(text, phrase string) int {
	before, _, found := strings.Cut(unwrapped(text), unwrapped(phrase))
	if !found {
		return -1
	}
	return len(strings.Fields(before))
}

func unwrapped(text string) string { return strings.ToLower(strings.Join(strings.Fields(text), " ")) }
