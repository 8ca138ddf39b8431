package rehearsal

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// findings merges the findings that differ only in what they are about.
type findings struct {
	order []finding
	about map[finding][]string
}

type finding struct {
	name         string
	severity     report.Severity
	says, remedy string
}

func (f *findings) add(key finding, about string) {
	if f.about == nil {
		f.about = map[finding][]string{}
	}
	if f.about[key] == nil {
		f.order = append(f.order, key)
	}
	f.about[key] = append(f.about[key], about)
}

func (f *findings) fail(name, about, says, remedy string) {
	f.add(finding{name, report.Error, says, remedy}, about)
}

func (f *findings) warn(name, about, says, remedy string) {
	f.add(finding{name, report.Warning, says, remedy}, about)
}

func (f *findings) has(name string, severity report.Severity) bool {
	return slices.ContainsFunc(f.order, func(k finding) bool { return k.name == name && k.severity == severity })
}

// failed reports whether there is an error about the change.
func (f *findings) failed() bool {
	return slices.ContainsFunc(f.order, func(k finding) bool { return k.severity == report.Error })
}

func (f *findings) list() []report.Finding {
	var all []report.Finding
	for _, key := range f.order {
		slices.Sort(f.about[key])
		one := report.NewFinding(key.name, key.severity, key.says, slices.Compact(f.about[key])...)
		if key.remedy != "" {
			one.Remedy = []report.Remedy{{Do: key.remedy}}
		}
		all = append(all, one)
	}
	return all
}

// reportProblems adds doctor's findings about the znodes that cannot be used.
// The tree is a copy of unknown age, so they have no commands that write.
func (r *rehearsal) reportProblems() {
	unusable := map[string]bool{}
	for _, p := range r.cluster.Problems {
		unusable[p.Path] = true
	}
	examined, _ := doctor.Check(r.ctx, r.tree, doctor.Options{Source: report.Source{Kind: "snapshot"}, Connect: r.opts.Connect}) // fails only if interrupted
	for _, f := range examined.Findings {
		if p := r.cluster.Problem(f.About); p != nil && p.Unquoted != nil {
			if f.Name == "fatal-setting" { // it matters only to a change that stops a broker; see checkStartup
				continue
			}
			f.Remedy = []report.Remedy{{Do: "correct the znode before any broker starts; " + r.askDoctor()}}
		}
		if unusable[f.About] || slices.ContainsFunc(f.All, func(about string) bool { return unusable[about] }) {
			r.report.Findings = append(r.report.Findings, f)
		}
	}
}

// reportHidden reports the unreadable directories that zkmeta.Read does not read.
// A copy lacks their children, which would pass for missing.
func (r *rehearsal) reportHidden() {
	dirs := []string{zkpaths.Admin, zkpaths.Brokers, zkpaths.Config}
	for _, t := range r.cluster.Topics {
		for _, p := range t.Partitions {
			if p.State.Status == zkmeta.Missing {
				dirs = append(dirs, path.Dir(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})))
			}
		}
	}
	dirs = slices.DeleteFunc(dirs, func(dir string) bool {
		z, _ := r.tree.Get(dir)
		return z.Code == zkpaths.OK
	})
	if len(dirs) > 0 {
		f := report.NewFinding("no-auth", report.Error, "the znodes below it cannot be listed, and the result depends on them", dirs...)
		f.Remedy = []report.Remedy{{Do: "read the cluster with the brokers' credentials"}}
		r.report.Findings, r.report.Complete = append(r.report.Findings, f), false
	}
}

// answered records the controller's answer about a partition or topic, and
// reports whether it is a success.
func (r *rehearsal) answered(about string, row events.RowError) bool {
	if r.halted() {
		return false
	}
	r.report.Predicted[about] = row.Error.String()
	switch row.Error {
	case kafka.NoError:
		return true
	case kafka.UnknownTopicOrPartition:
		r.fail("unknown-partition", about, "there is no such topic or partition", "check the name, and that this is the right cluster")
	case kafka.ReassignmentInProgress:
		r.fail("reassignment-in-progress", about, row.Message, "wait for the reassignment, or cancel it")
	default:
		r.fail("refused", about, strings.TrimSuffix(row.Error.String()+": "+row.Message, ": "), "")
	}
	return false
}

// differs warns of a rule of docs/differences.md if the live controller may be Kafka's.
func (r *rehearsal) differs(about, kafkaDoes string) {
	if c := r.report.Controller; c != nil && c.Registered {
		r.warn("differs-from-kafka", about, fmt.Sprintf("broker %d is the controller; if it runs Kafka, it %s", c.ID, kafkaDoes), "")
	}
}
