package rehearsal

import (
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
)

// compareViews finds out whether the znodes, on which the rehearsal rests, describe what the brokers do.
func (r *rehearsal) compareViews() error {
	if r.answers == nil || r.opts.ReadAgain == nil || !brokermeta.HasViews(r.cluster) {
		return nil
	}
	first := views.Compare(r.cluster, r.answers, time.Now())
	r.report.NotChecked = append(r.report.NotChecked, first.Gaps...)
	for _, b := range r.cluster.Brokers {
		if answer := r.answers.Broker(b.ID); answer == nil || !answer.View.Known && !answer.NoMetadata {
			r.warn("broker-not-compared", humanize.Broker(b.ID), "it did not show its state, so it may be down or disagree with ZooKeeper", "run doctor with the same flags")
		}
	}
	var lasting []views.Difference
	// As in doctor, a third check decides on what only the second one saw.
	zxid := r.cluster.Zxid
	for seen, checks := first.Differences, 1; len(seen) > 0 && lasting == nil && checks < 3; checks++ {
		cluster, err := r.opts.ReadAgain(r.ctx)
		if err != nil {
			return fmt.Errorf("check again whether the brokers agree with ZooKeeper: %w", err)
		}
		next := views.Compare(cluster, r.opts.Ask(r.ctx, cluster, views.Parts), time.Now())
		lasting = views.Lasting(seen, next.Differences)
		// A broker that has fallen silent has not caught up. But if the znodes have changed, it may have shut down,
		// and the first check may have met its elections.
		lasting = append(lasting, slicesx.Filter(seen, func(d views.Difference) bool {
			return cluster.Zxid == zxid && len(d.Brokers) > 0 && len(next.Differences) == 0 && !slices.Contains(next.Compared, d.Brokers[0]) && cluster.Broker(d.Brokers[0]) != nil
		})...)
		seen, zxid = next.Differences, cluster.Zxid
	}
	if lasting != nil {
		name := "views-differ"
		if servers := views.BetweenServers(lasting); servers != nil {
			name, lasting = "zookeeper-servers-differ", servers
		} else if slices.ContainsFunc(lasting, views.Difference.ZooKeeperBehind) {
			name = "zookeeper-behind"
		}
		f := report.NewFinding(name, report.Error, "the rehearsal rests on the znodes, which do not describe the running cluster: "+views.Describe(lasting),
			slicesx.Map(lasting, func(d views.Difference) string { return d.About })...)
		f.Remedy = []report.Remedy{{Do: "change nothing, and run doctor with the same flags"}}
		r.viewsFinding = &f
	}
	return nil
}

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
