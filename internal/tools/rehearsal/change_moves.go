package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Reassign starts the moves of a plan.
type Reassign struct {
	Moves      []zkpaths.Reassignment
	Additional bool // even if other moves are in progress
}

// Cancel cancels the moves of the given partitions, or all if there are none.
type Cancel struct{ Partitions []kafka.TopicPartition }

func (c Reassign) rehearse(r *rehearsal) {
	r.checkInProgress(c)
	var rows []events.ReassignmentRow
	for _, m := range c.Moves {
		if row := (events.ReassignmentRow{Partition: m.Partition, Target: m.Replicas}); r.checkNames(row) {
			rows = append(rows, row)
		}
	}
	if r.opts.ByZnode {
		r.checkPlanSize(c.Moves)
	}
	changesDir := r.checkLogDirs(rows)
	if r.failed() {
		return
	}
	for _, row := range rows {
		for _, id := range kafka.Without(row.Target, r.partition(row.Partition).before.Original()) {
			delete(r.lagging, kafka.PartitionReplica{TopicPartition: row.Partition, Broker: id})
		}
	}
	r.report.carriedOut = len(rows) > 0
	for _, row := range rows {
		p := r.partition(row.Partition)
		p.matchesPlan = p.before.Equal(kafka.ReplicaAssignment{Replicas: row.Target}) && !changesDir[row.Partition]
		r.report.carriedOut = r.report.carriedOut && p.matchesPlan
	}
	started := r.move(rows)
	r.checkPlacement(started)
	r.checkSpread(c.Moves, started)
	r.estimateCopy(started)
	r.checkSpace(started)
}

func (c Cancel) rehearse(r *rehearsal) {
	tps := c.Partitions
	if len(tps) == 0 {
		tps = r.state().MovingPartitions()
	}
	var rows []events.ReassignmentRow
	for _, tp := range tps {
		if p := r.state().Partition(tp); p != nil && p.Assignment.Reassigning() {
			rows = append(rows, events.ReassignmentRow{Partition: tp, Target: p.Assignment.Original(), Cancel: true})
		} else {
			r.report.Predicted[tp.String()] = kafka.NoReassignmentInProgress.String()
		}
	}
	switch {
	case len(rows) == 0:
		r.fail("refused", "plan", "no such reassignment is in progress", "")
	case reassignment.PolicyOf(r.opts.Settings.Version) == reassignment.TwelveSteps:
		r.fail("refused", "plan", "a reassignment cannot be canceled below protocol version 2.4", "")
	default:
		r.move(rows)
	}
}

// Route follows a number of znode writes and says how the plan is submitted. The number depends on
// that, because the request znode is created, rewritten as partitions finish, and deleted.
func Route(byZnode bool) string {
	if byZnode {
		return " when submitted through ZooKeeper"
	}
	return " when submitted to a broker"
}

const electFirst = "give the partition a leader with elect unclean first"

// move submits rows, reports what becomes of them, and returns those that were accepted.
func (r *rehearsal) move(rows []events.ReassignmentRow) (started []events.ReassignmentRow) {
	losesLeader := make([]bool, len(rows))
	for i, row := range rows {
		if reassignment.CheckTarget(row.Target) != nil {
			continue
		}
		p := r.state().Partition(row.Partition)
		losesLeader[i] = reassignment.CheckLeader(r.state(), p, p.Assignment.ReassignTo(row.Target)) != nil
		r.checkKeepers(row)
	}
	r.checkRequestZnode()
	r.report.route = Route(r.opts.ByZnode)
	submit := r.moveByRequest
	if r.opts.ByZnode {
		submit = r.moveByZnode
	}
	for i, answer := range submit(rows) {
		tp := rows[i].Partition
		if losesLeader[i] && answer.Error == kafka.InvalidReplicaAssignment {
			r.report.Predicted[tp.String()] = answer.Error.String()
			remedy, deleted := "wait until a replica that stays is in sync", "the last in-sync replica"
			if r.state().Partition(tp).Emptied() {
				remedy, deleted = electFirst, "a replica that may have the last records"
			}
			r.fail("would-lose-leader", tp.String(), "the controller refuses: "+answer.Message, remedy)
			r.differs(tp.String(), "accepts this and deletes "+deleted)
		} else if r.answered(tp.String(), answer) {
			started = append(started, rows[i])
			if p := r.state().Partition(tp); p != nil && r.state().Moving(tp) {
				remedy := "bring those brokers back in sync first; a reassignment needs a leader and all its target replicas"
				if p.Emptied() {
					remedy = electFirst
				}
				r.fail("never-completes", tp.String(), "the reassignment would not end: "+r.stuckMove(p).Why, remedy)
			}
		}
	}
	return started
}

func (r *rehearsal) moveByRequest(rows []events.ReassignmentRow) (answers []events.RowError) {
	r.request("AlterPartitionReassignments", events.AlterReassignments{Partitions: rows, Reply: func(top kafka.ErrorCode, got []events.RowError) {
		all := events.RowError{Error: top}
		if top == kafka.UnsupportedVersion {
			all.Message = "below protocol version 2.4 a reassignment needs the znode (--by-znode)"
		}
		if answers = got; top != kafka.NoError {
			answers = slices.Repeat([]events.RowError{all}, len(rows))
		}
	}})
	return answers
}

// moveByZnode creates the request znode, keeping the other entries of one that
// exists. A znode gets no response, so it returns what the controller's rules say.
func (r *rehearsal) moveByZnode(rows []events.ReassignmentRow) []events.RowError {
	answers := make([]events.RowError, len(rows))
	var entries []zkpaths.Reassignment
	named := map[kafka.TopicPartition]bool{}
	for i, row := range rows {
		entries, named[row.Partition] = append(entries, zkpaths.Reassignment{Partition: row.Partition, Replicas: row.Target}), true
		a := r.state().Partition(row.Partition).Assignment
		_, err := reassign.FromZnode(r.state(), r.opts.Settings.Version, entries[i].Partition, entries[i].Replicas)
		if err != nil && !a.Equal(kafka.ReplicaAssignment{Replicas: row.Target}) {
			no := reassignment.RefusalOf(err)
			answers[i] = events.RowError{Error: no.Code, Message: no.Reason}
		}
	}
	r.checkEntries(entries)
	const path = zkpaths.ReassignPartitions
	var writes []zkpaths.Write
	if data, stat, code := r.zk.Tree.GetData(zkserver.Who{}, path); code != zkserver.NoNode {
		old, err := zkpaths.DecodeReassignments(data, false)
		if err != nil {
			r.fail("refused", path, "the request znode cannot be read, so it is not replaced", "")
			return nil
		}
		entries = append(entries, slices.DeleteFunc(old, func(e zkpaths.Reassignment) bool { return named[e.Partition] })...)
		writes = append(writes, zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: stat.Version})
		r.differs(path, "notices a replaced request znode only at its next failover")
	}
	if len(rows) == 0 || !r.checkPlanSize(entries) ||
		!r.write(append(writes, zkpaths.Write{Op: zkpaths.Create, Path: path, Data: zkpaths.EncodeReassignments(entries)})...) {
		return nil
	}
	r.settle()
	return answers
}
