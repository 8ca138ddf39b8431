package explain

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// stalledMove begins the key of the problem of StalledMove.
const stalledMove = "step of "

// StalledMove reports why a step of a stored reassignment has failed, until that is tried again or has ended.
func (x *Explainer) StalledMove(tp kafka.TopicPartition, message string, why error) {
	fields := problem.Fields(tp)
	fields[logrus.ErrorKey] = why
	p := problem.OfReassignment(tp, problem.Waits, why.Error(), "mend that; if the reassignment still waits, "+problem.SafeFailover)
	x.problems.ReportWhile(stalledMove+tp.String(), problem.Failure(message, fields), p, func() bool { return x.state.Moving(tp) })
}

// MoveTried notes that a reassignment is about to start or continue.
func (x *Explainer) MoveTried(tp kafka.TopicPartition) {
	x.Review(tp.Topic)
	if x.problems.AnyOpen() {
		x.problems.End(stalledMove + tp.String())
	}
}

// AbandonedMoves reports the reassignments that end with the deletion of t. Call it while they still count as running.
func (x *Explainer) AbandonedMoves(t *statemachine.Topic) {
	if !x.state.AnyMoving() {
		return
	}
	moving := slicesx.Filter(t.Partitions(), func(p *statemachine.Partition) bool { return x.state.Moving(p.TopicPartition) })
	if len(moving) == 0 {
		return
	}
	p := problem.OfPartitions("the reassignment of ", moving, nil)
	p.Subject, p.Outcome, p.Reason = deletionWait+t.Name, problem.Accepted, p.Subject+" is abandoned"
	p.Path, p.Remedy = zkpaths.TopicPath(t.Name), "none is needed; a deletion does not wait for reassignments"
	if !x.state.Queued(t.Name) { // it was removed by hand, so its entries stay in the plan
		p.Remedy = "if " + zkpaths.ReassignPartitions + " lists the topic, delete that znode once its other reassignments have ended"
	}
	x.problems.Report(problem.Info("reassignment is abandoned, because its topic is deleted", logrus.Fields{"topic": t.Name}), *p)
}

const askAgain = "correct the entry and ask again"

// RefusedEntry reports an entry of /admin/reassign_partitions that is invalid. With suggest, it looks for a topic of a
// similar name, which costs a pass over all topics.
func (x *Explainer) RefusedEntry(tp kafka.TopicPartition, err error, suggest bool) {
	p := x.state.Partition(tp)
	fields := problem.Fields(tp)
	if p != nil && p.Assignment.Reassigning() && x.state.Queued(tp.Topic) {
		x.problems.Report(problem.Info("reassignment ends, because its topic is being deleted", fields),
			problem.OfReassignment(tp, problem.Refused, "its topic is being deleted", "none is needed; the entry is removed"))
		return
	}
	refusal := reassignment.RefusalOf(err)
	remedy := askAgain
	if p != nil && x.edits.NeverLed(p) {
		remedy = "correct " + zkpaths.TopicPath(tp.Topic) + " with set instead"
	} else if suggest {
		remedy += x.SuggestTopic(tp.Topic)
	}
	fields["error"] = refusal.Code.String()
	x.problems.Report(problem.Failure("reassignment refused", fields), problem.OfReassignment(tp, problem.Refused, refusal.Reason, remedy))
}

// FailedEntry reports a valid entry of /admin/reassign_partitions that could not be started.
func (x *Explainer) FailedEntry(tp kafka.TopicPartition, why error) {
	x.problems.Report(problem.Failure("reassignment failed, and is taken out of the znode", problem.Fields(tp)),
		problem.OfReassignment(tp, problem.Refused, why.Error(), askAgain))
}
