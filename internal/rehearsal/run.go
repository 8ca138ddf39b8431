package rehearsal

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/report"
	"github.com/zkcontroller/zkcontroller/internal/survey"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rehearsal is one run: the copy, its controller and brokers, and the report so far.
type rehearsal struct {
	ctx     context.Context // of Run, which the rehearsal does not outlive
	opts    Options
	tree    *survey.Tree
	cluster *survey.Cluster // as it was read
	report  *Report

	loop
	fleet
	observer
	findings
}

// Run rehearses a change on a copy of tree, which it does not modify. A change
// that fails is not an error but a report that is not accepted. If ctx ends,
// the report has what was found until then. The caller fills in its Source.
func Run(ctx context.Context, tree *survey.Tree, change Change, opts Options) (*Report, error) {
	if opts.Settings.MinISR < 1 {
		return nil, errors.New("rehearsal: Options.Settings is not set; start from DefaultSettings")
	}
	cluster, err := survey.Read(ctx, tree)
	if err != nil && ctx.Err() == nil {
		return nil, err
	}
	r := &rehearsal{ctx: ctx, opts: opts, tree: tree, cluster: cluster, report: &Report{
		Header: report.NewHeader("rehearse", cluster), Cluster: cluster, Assumed: opts.Settings.assumptions(),
		Predicted: map[string]string{}, Moves: map[string]*Move{}, Offline: []string{}, Stuck: []Stuck{},
		Takeover: Takeover{Writes: map[string]int{}, Moves: map[string]*Move{}},
	}}
	r.partitions, r.configs = map[kafka.TopicPartition]*partition{}, map[string]map[string]string{}
	r.resetBaseline()
	if r.checkInput() && ctx.Err() == nil {
		if err := r.load(); err != nil {
			return nil, err
		}
		if r.takeOver() {
			r.carryOut(change)
		}
	}
	r.conclude()
	return r.report, nil
}

// checkInput reports whether a rehearsal makes sense.
func (r *rehearsal) checkInput() bool {
	r.report.Findings = append(r.report.Findings, r.opts.Findings...)
	ok := !r.report.Has(report.Error)
	if len(r.cluster.Problems) > 0 {
		r.report.Complete = false
		r.reportProblems()
	}
	if c := r.report.Controller; c != nil && c.KRaft {
		r.fail("kraft-controller", zkpaths.Controller, "a KRaft controller is in charge, and its decisions cannot be rehearsed", "")
		return false
	}
	return ok
}

// takeOver elects the controller and reports whether it became active.
func (r *rehearsal) takeOver() bool {
	r.startBrokers()
	r.startController()
	r.settle()
	r.report.Takeover = Takeover{Writes: maps.Clone(r.report.Writes), Moves: r.moves()}
	if !r.ctrl.Active() && !r.halted() {
		r.fail("no-controller", zkpaths.Controller, "no controller can take over the copy: "+r.lastError, "run doctor on the same source")
	}
	return r.ctrl.Active() && !r.halted()
}

func (r *rehearsal) carryOut(change Change) {
	_, failover := change.(Failover)
	_, cancel := change.(Cancel) // catching up first would leave nothing to cancel
	if !failover {
		r.noteTakeoverEpochs()
	}
	r.startReplication()
	if r.opts.CatchUp == CatchUpAll && !cancel {
		r.expandISRs()
		r.settle()
	}
	if !failover {
		r.resetBaseline()
	}
	change.rehearse(r)
	r.report.Moves = r.moves()
	r.judgeWindows()
	if r.halted() {
		return
	}
	r.listStuck()
	if r.opts.After {
		r.report.After = r.export()
	}
}

// state returns the controller's view of the copy.
func (r *rehearsal) state() *statemachine.Context { return r.ctrl.State() }

// conclude sets the verdict of the report.
func (r *rehearsal) conclude() {
	rep := r.report
	rep.Findings = append(rep.Findings, r.findings.list()...)
	if r.ctx.Err() != nil {
		rep.Exit, rep.Complete, rep.After = report.Interrupted, false, nil
	}
	rep.Conclude(report.Error)
	rep.Accepted = new(!rep.Has(report.Error) && rep.Exit != report.Interrupted)
	rep.answer = rep.verdict()
	if r.ctrl != nil {
		r.limit("no clients and no lag are emulated")
		r.limit("time is counted in steps, not seconds")
		r.limit("the controller is zkcontroller's, without automatic leader balancing")
	}
	rep.Says = strings.Join(append([]string{rep.answer}, rep.limits...), "; ")
}

// limit adds a remark on what the rehearsal cannot know.
func (r *rehearsal) limit(format string, args ...any) {
	r.report.limits = append(r.report.limits, fmt.Sprintf(format, args...))
}

// verdict returns the answer in one line. The findings must be sorted.
func (r *Report) verdict() string {
	switch {
	case r.Exit == report.Interrupted:
		return "interrupted: the rehearsal did not finish"
	case len(r.Offline) > 0:
		return "not safe: " + report.Counted(len(r.Offline), "partition") + " would have no leader"
	case !*r.Accepted:
		return "not safe: " + r.Findings[0].About + ": " + r.Findings[0].Says
	}
	leaders := 0
	for _, m := range r.Moves {
		if m.changesLeader() {
			leaders++
		}
	}
	word := "safe"
	if !r.Complete {
		word = "safe as far as the tree could be read"
	} else if r.Has(report.Warning) {
		word = "possible, with warnings"
	}
	if len(r.Moves) == 0 {
		return word + ": no partition would change"
	}
	return fmt.Sprintf("%s: %s would change, %s would move", word, report.Counted(len(r.Moves), "partition"), report.Counted(leaders, "leader"))
}

func (m *Move) changesLeader() bool {
	return m.LeaderBefore != m.LeaderAfter && m.PreferredBefore != kafka.NoLeader && len(m.Replicas) > 0
}
