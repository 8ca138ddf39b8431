package rehearsal

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// conclude sets the verdict of the report.
func (r *rehearsal) conclude() {
	rep := r.report
	rep.Findings = append(rep.Findings, r.findings.list()...)
	if r.ctx.Err() != nil {
		rep.Exit, rep.Complete, rep.After = report.Interrupted, false, nil
	}
	word := r.incompleteAnswer()
	if word != "" {
		rep.Complete = false
	}
	if r.minISRWithheld() {
		r.notChecked("whether the ISRs keep "+minISRKey+", which no broker has described",
			"give --command-config for a user with DescribeConfigs on the cluster, or the brokers' server.properties with --config")
	}
	rep.Conclude(report.Error)
	rep.Accepted = new(!rep.Has(report.Error) && rep.Exit != report.Interrupted)
	rep.answer = rep.verdict(r.provisos(), word)
	r.overrule()
	if r.ctrl != nil {
		r.limit("no clients and no lag are emulated")
		r.limit("time is counted in steps, not seconds")
		r.limit("the controller is zkcontroller's, without automatic leader balancing")
	}
	rep.Says = strings.Join(append([]string{rep.answer}, rep.limits...), "; ")
}

// incompleteAnswer returns the word that replaces "safe" if the rehearsal could not learn what it needs, and else "".
func (r *rehearsal) incompleteAnswer() string {
	switch {
	case r.noneAnswered():
		return "possible as far as the znodes show"
	case !r.report.Complete:
		return "possible as far as the znodes could be read"
	case r.minISRWithheld(), r.mayEraseLastCopy:
		return "possible"
	}
	return ""
}

// minISRWithheld reports whether a shrinking ISR was judged by a guess, although brokers of the live cluster have answered.
// With a snapshot or --probe=false, the user has chosen to do without their settings.
func (r *rehearsal) minISRWithheld() bool {
	answered := slices.ContainsFunc(r.askedBrokers(), func(b brokermeta.Broker) bool { return b.Err == nil })
	return r.smallestGuessedISR > 0 && r.opts.ReadAgain != nil && answered
}

// limit adds a remark on what the rehearsal cannot know.
func (r *rehearsal) limit(format string, args ...any) {
	r.report.limits = append(r.report.limits, fmt.Sprintf(format, args...))
}

// provisos returns what must be true for a favorable answer to hold.
func (r *rehearsal) provisos() (all []string) {
	if r.report.Controller == nil {
		all = append(all, "a controller is elected first")
	}
	if r.mayEraseLastCopy {
		all = append(all, "no leader has come back with an empty disk")
	}
	if r.smallestGuessedISR == 1 {
		all = append(all, minISRKey+" is 1 (see --config)")
	} else if r.minISRWithheld() {
		all = append(all, fmt.Sprintf("%s is at most %d (see --config)", minISRKey, r.smallestGuessedISR))
	}
	if !r.knowsLogDirs() && r.finishesDeletion() {
		all = append(all, "no log directory has failed")
	}
	return all
}

// finishesDeletion reports whether a deletion that was waiting has ended. It may
// have waited for something that the copy does not have.
func (r *rehearsal) finishesDeletion() bool {
	for name, loss := range r.report.Destroys {
		if loss == Deleted && r.deleting(r.report.Moves[name].partition.Topic) {
			return true
		}
	}
	return false
}

// verdict returns the answer in one line. The findings must be sorted. incomplete is from incompleteAnswer.
func (r *Report) verdict(provisos []string, incomplete string) string {
	word, effect := "safe", r.effect()+r.dirMoves.effect()
	switch {
	case r.Exit == report.Interrupted:
		return "interrupted: the rehearsal did not finish"
	case r.Exit == report.Usage:
		return "not rehearsed: " + r.firstFinding()
	case !*r.Accepted && len(r.Destroys) > 0:
		return "not safe: it would " + r.losses()
	case len(r.Offline) > 0:
		return "not safe: " + humanize.Counted(len(r.Offline), "partition") + " would have no leader"
	case !*r.Accepted:
		return "not safe: " + r.firstFinding()
	case len(r.Destroys) > 0:
		word, effect = "destructive", "it would succeed, and "+r.losses()
	case incomplete != "":
		word = incomplete
	case slices.ContainsFunc(r.Findings, qualifiesAnswer):
		word = "possible, with warnings"
	}
	if len(provisos) > 0 {
		word += ", if " + strings.Join(provisos, " and ")
	}
	return word + ": " + effect
}

// qualifiesAnswer reports whether f is a warning about what was rehearsed.
func qualifiesAnswer(f report.Finding) bool {
	return f.Severity == report.Warning && f.Name != concentratedLeaders
}

func (r *Report) firstFinding() string {
	f := r.Findings[0]
	if f.Count > 1 {
		f.About += fmt.Sprintf(" and %d more", f.Count-1)
	}
	return f.About + ": " + f.Says
}

// effect returns the most important consequence of a change that destroys no records.
func (r *Report) effect() string {
	leaders, onlyEpoch := 0, 0
	for _, m := range r.Moves {
		if m.changesLeader() {
			leaders++
		}
		if m.onlyEpoch {
			onlyEpoch++
		}
	}
	unavailable := map[string]bool{}
	for _, w := range r.Windows {
		unavailable[w.Partition] = true
	}
	switch {
	case len(unavailable) > 0:
		return humanize.Counted(len(unavailable), "partition") + " would refuse writes for a time"
	case r.carriedOut:
		return "the plan is already carried out, so no replica would move"
	case len(r.Moves) == 0:
		return "no partition would change"
	}
	text := fmt.Sprintf("%s would change, %s would move", humanize.Counted(len(r.Moves)-onlyEpoch, "partition"), humanize.Counted(leaders, "leader"))
	if onlyEpoch > 0 {
		text += ", and " + humanize.Counted(onlyEpoch, "partition") + " already matching the plan would only get a new leader epoch"
	}
	return text
}

func (m *Move) changesLeader() bool {
	return m.LeaderBefore != m.LeaderAfter && m.PreferredBefore != kafka.NoLeader && len(m.Replicas) > 0
}
