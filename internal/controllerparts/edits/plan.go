package edits

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Plan is the /admin/reassign_partitions whose entries were started.
type Plan struct {
	state    *statemachine.Context
	problems *problem.Reporter

	czxid   int64 // 0 if there is none
	version int32 // that was started, or that the controller has seen or written since
}

// NewPlan returns a Plan for a controller that has started none.
func NewPlan(state *statemachine.Context, problems *problem.Reporter) *Plan {
	return &Plan{state: state, problems: problems}
}

const editedPlan = "edit of " + zkpaths.ReassignPartitions

// Is reports whether a znode is the one whose entries were started, edited or not.
func (p *Plan) Is(stat zkpaths.Stat) bool { return stat.Czxid == p.czxid }

// Start notes that the entries of a znode are being started. It reports whether that version is new.
func (p *Plan) Start(stat zkpaths.Stat) (isNew bool) {
	isNew = !p.Is(stat) || stat.Version != p.version
	p.czxid, p.version = stat.Czxid, stat.Version
	return isNew
}

// EndEditWarning ends the warning of NoticeEdit, because the znode has been read anew.
func (p *Plan) EndEditWarning() { p.problems.End(editedPlan) }

// Wrote notes the controller's own write, so that it is not taken for an edit.
func (p *Plan) Wrote(version int32) { p.version = version }

// Forget has the next znode read, even if it is the same one.
func (p *Plan) Forget() { p.czxid, p.version = 0, 0 }

// NoticeEdit warns if another client has written the znode since its entries were started. Before 2.4, every change of
// the znode is read. It reports whether there was such a write since the last call.
func (p *Plan) NoticeEdit(stat zkpaths.Stat, policy reassignment.Policy) (edited bool) {
	started := p.czxid != 0 && p.Is(stat)
	if policy != reassignment.KIP455 || !started || stat.Version == p.version {
		return false
	}
	p.version = stat.Version
	ignored := problem.Problem{
		Subject: editedPlan, Outcome: problem.Ignored, Path: zkpaths.ReassignPartitions,
		Reason: "its reassignments have already started",
		Remedy: "delete the znode and create it again; its entries then replace the running reassignments",
	}
	p.problems.ReportWhile(editedPlan, problem.Warning("edit of a reassignment request ignored", nil), ignored, func() bool { return p.Is(stat) })
	return true
}

// Gone notes that there is no znode, and warns if a client has deleted it to stop its reassignments.
func (p *Plan) Gone() {
	if p.czxid != 0 && p.state.AnyMoving() {
		p.problems.Report(problem.Warning("reassignment request deleted", nil), problem.Problem{
			Subject: "deletion of " + zkpaths.ReassignPartitions, Outcome: problem.Accepted, Path: zkpaths.ReassignPartitions,
			Reason: "it does not stop the reassignment of " + humanize.List(p.state.MovingPartitions()),
			Remedy: "to change or undo that, create the znode again with the replicas that you want; " +
				"below protocol version 2.4, first wait until the reassignment has ended",
		})
	}
	p.Forget()
}

// ReportSkipped warns of an entry that the flow before 2.4 skips, if its partition is moving elsewhere.
func (p *Plan) ReportSkipped(entry zkpaths.Reassignment) {
	tp := entry.Partition
	key, target := "new target of "+tp.String(), p.state.Partition(tp).Assignment.Target()
	if slices.Equal(target, entry.Replicas) {
		p.problems.End(key)
		return
	}
	ignored := problem.OfReassignment(tp, problem.Ignored, "the partition is already being reassigned to "+humanize.BrokerList(target),
		"wait until that has ended, or "+problem.ElectController+": below protocol version 2.4, only a new controller replaces a running reassignment")
	ignored.Subject = key
	p.problems.ReportWhile(key, problem.Warning("reassignment ignored", problem.Fields(tp)), ignored,
		func() bool { return p.czxid != 0 && p.state.Moving(tp) })
}
