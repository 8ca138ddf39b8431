package rehearsal

import (
	"context"
	"errors"
	"maps"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// rehearsal is one run: the copy, its controller and brokers, and the report so far.
type rehearsal struct {
	ctx     context.Context // of Run, which the rehearsal does not outlive
	opts    Options
	tree    *zkmeta.Tree
	cluster *zkmeta.Cluster     // as it was read
	answers *brokermeta.Cluster // nil if the brokers were not asked
	folders folders
	disks   *disks // nil unless the controller guards against lost disks
	report  *Report

	viewsFinding *report.Finding        // set if the brokers and the znodes differ
	vetoed       []kafka.TopicPartition // see inferVeto

	mayEraseLastCopy bool // see checkEmptyLeaders

	loop
	fleet
	observer
	findings
}

// Run rehearses a change on a copy of tree, which it does not modify. A change
// that fails is not an error but a report that is not accepted. If ctx ends,
// the report has what was found until then. The caller fills in its Source.
func Run(ctx context.Context, tree *zkmeta.Tree, change Change, opts Options) (*Report, error) {
	if opts.Settings.MinISR < 1 {
		return nil, errors.New("rehearsal: Options.Settings is not set; start from DefaultSettings")
	}
	parts := askedParts(change, opts)
	basis, lasting, err := confirmedReading(ctx, tree, parts, leavingBrokers(change), opts)
	if err != nil && ctx.Err() == nil {
		return nil, err
	}
	r := &rehearsal{ctx: ctx, opts: opts, tree: basis.tree, cluster: basis.cluster, answers: basis.answers, report: newReport(basis.cluster)}
	r.partitions, r.configs = map[kafka.TopicPartition]*partition{}, map[string]map[string]string{}
	r.folders, r.offline = newFolders(r.answers), r.answers.OfflineReplicas(r.cluster)
	r.reportAnswers(parts)
	r.learnGuard(change)
	r.noteWithheld()
	r.reportViews(basis, lasting)
	r.learnSettings(change)
	r.report.Assumed = r.assumptions()
	if r.checkInput(change) && ctx.Err() == nil {
		if err := r.load(r.excerpt(change)); err != nil {
			return nil, err
		}
		if r.takeOver() {
			r.carryOut(change)
		}
	}
	r.judgeSilentBrokers(change, basis.stalls)
	r.conclude()
	return r.report, nil
}

// checkInput reports whether a rehearsal makes sense.
func (r *rehearsal) checkInput(change Change) bool {
	r.report.Findings = append(r.report.Findings, r.opts.Findings...)
	ok := !r.report.Has(report.Error)
	if len(r.cluster.Problems) > 0 {
		r.report.Complete = false
		r.reportProblems()
	}
	r.reportHidden()
	r.reportProtocols(change)
	r.checkThrottles(change)
	if c := r.report.Controller; c != nil && c.KRaft {
		return r.underKRaft(change) && ok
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
		r.fail("no-controller", zkpaths.Controller, "the simulated controller cannot start: "+r.lastError, "run doctor on the same source")
	}
	return r.ctrl.Active() && !r.halted()
}

// judgeTakeover reports the repairs that the takeover made and the live
// controller has not. The change is rehearsed after them, so they could hide its harm.
func (r *rehearsal) judgeTakeover() {
	for _, p := range r.partitions {
		switch {
		case p.unclean:
			r.fail("unclean-election", p.String(), "at the next failover at the latest, "+uncleanSays,
				"bring an in-sync replica back first, or turn unclean.leader.election.enable off")
		case r.report.Controller == nil || r.deleting(p.Topic):
		case p.before.Leader != p.now.Leader || !p.before.Equal(p.now.ReplicaAssignment):
			r.warn("controller-behind", p.String(), "a new controller would change the leader or replicas at once; the result assumes that this has happened",
				"rehearse again; if this remains, run doctor")
		}
	}
}

func (r *rehearsal) carryOut(change Change) {
	_, failover := change.(Failover)
	_, cancel := change.(Cancel) // catching up first would leave nothing to cancel
	if !failover {
		r.noteTakeoverEpochs()
		r.judgeTakeover()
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
	r.noteLosses()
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
