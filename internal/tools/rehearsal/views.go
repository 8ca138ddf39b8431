package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
)

// reportViews says whether the znodes, on which the rehearsal rests, describe what the brokers do.
func (r *rehearsal) reportViews(basis reading, lasting []views.Difference) {
	if !basis.compared {
		return
	}
	if !r.noneAnswered() {
		r.report.NotChecked = append(r.report.NotChecked, basis.Gaps...)
	}
	for _, b := range r.answers.Brokers {
		if b.Err == nil && !b.View.Known && !b.NoMetadata {
			r.warn(notCompared, humanize.Broker(b.ID), "it did not show its state, so it may disagree with ZooKeeper", "run doctor with the same flags")
		}
	}
	if unconfirmed := basis.contradictions(); unconfirmed != nil && lasting == nil {
		r.notChecked("whether the brokers agree with ZooKeeper on "+humanize.List(slicesx.Distinct(slicesx.Map(unconfirmed, subjectOf)))+", since the cluster kept changing", "rehearse again")
	}
	if lasting != nil {
		name := "views-differ"
		if servers := views.BetweenServers(lasting); servers != nil {
			name, lasting = "zookeeper-servers-differ", servers
		} else if slices.ContainsFunc(lasting, views.Difference.ZooKeeperBehind) {
			name = "zookeeper-behind"
		}
		f := report.NewFinding(name, report.Error, "the rehearsal rests on the znodes, which do not describe the running cluster: "+views.Describe(lasting),
			slicesx.Map(lasting, subjectOf)...)
		f.Remedy = []report.Remedy{{Do: "change nothing, and run doctor with the same flags"}}
		r.viewsFinding = &f
	}
}

func subjectOf(d views.Difference) string { return d.About }

// overrule puts a difference of the views before whatever the rehearsal has found, and withdraws its advice.
func (r *rehearsal) overrule() {
	if r.viewsFinding == nil || r.report.Exit == report.Interrupted {
		return
	}
	rep := r.report
	for i := range rep.Findings {
		rep.Findings[i].Remedy = nil
	}
	rep.Findings, rep.Accepted = slices.Insert(rep.Findings, 0, *r.viewsFinding), new(false)
	if rep.Exit != report.Usage {
		rep.Exit = report.Findings
	}
	rep.answer = "not safe: the brokers and ZooKeeper differ on " + humanize.List(r.viewsFinding.All)
	if r.viewsFinding.Name == "zookeeper-behind" {
		rep.answer = "not safe: " + views.RestartNothing
	} else if r.viewsFinding.Name == "zookeeper-servers-differ" {
		rep.answer = "not safe: " + views.NoEnsemble
	}
}
