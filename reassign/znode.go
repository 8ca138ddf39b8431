package reassign

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// How /admin/reassign_partitions, the admin znode, is read, checked and rewritten. As in Kafka's tools,
// what it holds is also called the plan.

// What can block the removal of entries from the admin znode.
const (
	planSize    = "size"
	planRefusal = "refused write"
)

// StartPlan starts the entries that ReadPlan has returned, and removes those that it refuses. It adds the partitions
// that it has started to started.
func (rm *Manager) StartPlan(ctx context.Context, entries []zkpaths.Reassignment, node zkpaths.Node,
	started map[kafka.TopicPartition]bool) (outcome.Result, error) {
	plan := rm.rememberPlan(entries, node)
	if rm.Settings.Policy() == reassignment.TwelveSteps { // the flow before Kafka 2.4
		err := rm.startEntriesInTurn(ctx, entries, started)
		return plan.result(started), err
	}
	// Several events can find the same plan: the one for its creation, and those for our last writes of the plan before it.
	// A second start would raise the leader epochs again. The older flow needs no such check, since it skips running moves.
	if !plan.isNew {
		return plan.result(started), nil
	}

	// Kafka takes them in the order of a hash map.
	slices.SortStableFunc(entries, func(a, b zkpaths.Reassignment) int { return a.Partition.Compare(b.Partition) })
	var refused []kafka.TopicPartition
	for _, some := range moveBatches(entries, rm.Settings.KafkaOrder) {
		more, err := rm.startEntries(ctx, some, started)
		if err != nil {
			return outcome.Result{}, err
		}
		refused = append(refused, more...)
	}
	err := rm.removeEntriesOf(ctx, refused)
	if err != nil {
		rm.plan.Forget() // the retried event must find the refused entries, although it also starts the others again
	}
	return plan.result(started), err
}

// startEntries checks entries, and takes the valid ones through their first phases (triggers.go, then phases.go).
// It adds each partition to started, or returns it as refused.
func (rm *Manager) startEntries(ctx context.Context, entries []zkpaths.Reassignment,
	started map[kafka.TopicPartition]bool) (refused []kafka.TopicPartition, err error) {
	moves, refused := rm.checkEntries(entries)
	failed := rm.maybeTriggerPartitionReassignment(ctx, moves)
	for _, m := range moves {
		started[m.Partition.TopicPartition] = failed[m.Partition.TopicPartition] == nil
	}
	for _, tp := range slices.SortedFunc(maps.Keys(failed), kafka.TopicPartition.Compare) {
		if outcome.IsFatal(failed[tp]) {
			return nil, failed[tp]
		}
		rm.Explain.FailedEntry(tp, failed[tp])
		refused = append(refused, tp)
	}
	return refused, nil
}

// SkipEditOfStartedPlan reports whether e is a change in place of the plan that was started, which is ignored as in
// Kafka, or of a plan that is gone by now. No watch was set between that change and this read, so the znode may also
// have been replaced meanwhile.
func (rm *Manager) SkipEditOfStartedPlan(ctx context.Context, e events.ZkPartitionReassignment) (result outcome.Result, skip bool, err error) {
	if !e.Changed || rm.Settings.Policy() != reassignment.KIP455 {
		return outcome.Result{}, false, nil
	}
	n, err := rm.ZKClient.ReadNode(ctx, listeners.ReassignPartitions.Read())
	switch {
	case err != nil:
		return outcome.Result{}, false, err
	case n.Code == zkpaths.NoNode:
		rm.planGone()
		return noPlan, true, nil
	case rm.plan.Is(n.Stat):
		return startedPlan(rm.plan.NoticeEdit(n.Stat, rm.Settings.Policy())), true, nil
	}
	return outcome.Result{}, false, nil
}

// ReadPlan reads the admin znode, and watches it whether it is there or not. One that is unreadable or empty
// is reported.
func (rm *Manager) ReadPlan(ctx context.Context) (entries []zkpaths.Reassignment, n zkpaths.Node, err error) {
	nodes, err := rm.ZKClient.Read(ctx, []zkpaths.Read{
		listeners.ReassignPartitions.Read(),
		{Op: zkpaths.GetData, Path: zkpaths.ReassignPartitions},
	})
	if err != nil {
		return nil, n, err
	}
	n = nodes[1]
	if n.Code == zkpaths.NoNode {
		rm.planGone()
		return nil, n, nil
	}
	if n.Code != zkpaths.OK {
		return nil, n, rm.Damage.Denied(zkpaths.ReassignPartitions, n)
	}
	entries, err = zkpaths.DecodeReassignments(n.Data, rm.Settings.Policy().Strict())
	if len(entries) > 0 {
		return entries, n, nil
	}
	reason := "lists no partitions"
	if bad := (*zkpaths.PayloadError)(nil); errors.As(err, &bad) {
		reason = bad.Reason
	}
	rm.Damage.ReportUnusable(zkpaths.ReassignPartitions, reason, explain.RemedyOfUnusablePlan(reason))
	rm.plan.Forget() // so that a correction is read
	return nil, n, nil
}

// planGone notes that there is no admin znode.
func (rm *Manager) planGone() {
	rm.plan.Gone()
	rm.Damage.Unblock(zkpaths.ReassignPartitions, planSize)
	rm.Damage.Unblock(zkpaths.ReassignPartitions, planRefusal)
}

// rememberPlan keeps the version of the admin znode that is being carried out. It may be missing, or have no
// entries.
func (rm *Manager) rememberPlan(entries []zkpaths.Reassignment, node zkpaths.Node) planStatus {
	if node.Stat.Czxid != rm.planCzxid { // entries whose removal was refused stay until the znode is replaced
		rm.Damage.Unblock(zkpaths.ReassignPartitions, planRefusal)
	}
	rm.planCzxid = node.Stat.Czxid
	plan := planStatus{exists: node.Code == zkpaths.OK, usable: len(entries) > 0}
	plan.isNew = plan.usable && rm.plan.Start(node.Stat)
	if plan.isNew {
		rm.Explain.Plan(node.Data)
	}
	rm.plan.EndEditWarning()
	return plan
}

// planStatus describes a read of the admin znode. It is new if another client has written it since the last one.
type planStatus struct{ exists, usable, isNew bool }

// result returns the result of an event that has read the plan, and has started some of its partitions or none.
func (p planStatus) result(started map[kafka.TopicPartition]bool) outcome.Result {
	switch {
	case len(started) > 0:
		return outcome.Done
	case !p.exists:
		return noPlan
	case !p.usable:
		return outcome.StillUnusable
	}
	return startedPlan(p.isNew)
}

var noPlan = outcome.NothingToDo("no reassignment is requested")

// startedPlan is the result for a plan that has no entry left to start.
func startedPlan(byAnotherClient bool) outcome.Result {
	const reason = "the reassignments have already started"
	if byAnotherClient {
		return outcome.Needless(reason)
	}
	return outcome.NothingToDo(reason)
}

// checkEntries returns the moves that entries ask for, and the partitions whose entries are invalid.
func (rm *Manager) checkEntries(entries []zkpaths.Reassignment) (moves []Move, invalid []kafka.TopicPartition) {
	for _, e := range entries {
		if reassignment.CheckTarget(e.Replicas) == nil && rm.Ledger.Completed(e) {
			continue // the entry is removed with the last write of the topic znode
		}
		switch m, refusal := rm.unlessWaived(FromZnode(rm.State, rm.Settings.Version, e.Partition, e.Replicas)); {
		case refusal != nil:
			rm.Explain.RefusedEntry(e.Partition, refusal, len(entries) == 1)
			invalid = append(invalid, e.Partition)
		case m.Partition == nil:
			rm.plan.ReportSkipped(e)
		default:
			moves = append(moves, m)
		}
	}
	return moves, invalid
}

// startEntriesInTurn starts entries as Kafka does before 2.4: in the znode's order, and removing a refused one at once.
func (rm *Manager) startEntriesInTurn(ctx context.Context, entries []zkpaths.Reassignment, started map[kafka.TopicPartition]bool) error {
	for _, some := range moveBatches(entries, rm.Settings.KafkaOrder) {
		refused, err := rm.startEntries(ctx, some, started)
		if err != nil {
			return err
		}
		if err := rm.removeEntriesOf(ctx, refused); err != nil {
			return err
		}
	}
	return nil
}

// removeEntriesOf removes the entries of some partitions from the admin znode.
func (rm *Manager) removeEntriesOf(ctx context.Context, tps []kafka.TopicPartition) error {
	if len(tps) == 0 {
		return nil
	}
	chosen := slicesx.Set(tps)
	_, err := rm.maybeRemoveFromZkReassignment(ctx, func(e zkpaths.Reassignment) bool { return chosen[e.Partition] })
	return err
}

// RemoveEntriesOfDeleted removes the entries of deleted topics from the admin znode.
func (rm *Manager) RemoveEntriesOfDeleted(ctx context.Context, topics []string) error {
	_, err := rm.maybeRemoveFromZkReassignment(ctx, func(e zkpaths.Reassignment) bool {
		return slices.Contains(topics, e.Partition.Topic) && rm.State.Topic(e.Partition.Topic) == nil
	})
	return err
}

// maybeRemoveFromZkReassignment is Kafka's method of that name. It removes entries from the admin znode, and
// deletes that if none remain. An unreadable znode is left unchanged. So is one that an ACL protects, or whose rest is
// too large to be written, which is reported.
func (rm *Manager) maybeRemoveFromZkReassignment(ctx context.Context, drop func(zkpaths.Reassignment) bool) (tooLarge bool, err error) {
	const path = zkpaths.ReassignPartitions
	for range statemachine.MaxRetries {
		entries, node, err := rm.ReadPlan(ctx)
		if errors.Is(err, problem.ErrDenied) {
			return false, nil // its entries stay
		}
		if err != nil {
			return false, err
		}
		stat := node.Stat
		rm.plan.NoticeEdit(stat, rm.Settings.Policy())
		rest := slices.DeleteFunc(slices.Clone(entries), drop)
		if len(rest) == len(entries) {
			return false, nil
		}
		w := zkpaths.Write{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeReassignments(rest), Version: stat.Version}
		if len(rest) == 0 {
			w = zkpaths.Write{Op: zkpaths.Delete, Path: path, Version: stat.Version}
		}
		out, err := rm.ZKClient.Write(ctx, []zkpaths.Write{w})
		if err != nil {
			return false, err
		}
		switch out[0].Code {
		case zkpaths.BadVersion:
			continue
		case zkpaths.TooLarge:
			if !rm.Damage.Blocked(path, planSize) { // once, although the size changes
				rm.Damage.Block(path, planSize, "entries cannot be taken out: "+out[0].Error(path).Error(),
					"completed moves are taken out when the rest fits; delete the znode if entries remain after the last move")
			}
			return true, nil
		case zkpaths.OK:
			rm.Damage.Unblock(path, planSize)
			rm.plan.Wrote(out[0].Version)
			if w.Op == zkpaths.Delete {
				rm.plan.Forget() // the watch of ReadPlan fires, and its event finds the next plan
			}
		case zkpaths.NoNode: // a client has deleted it
		default: // not retried, since each retry would pause the ends of all other moves
			rm.Damage.Block(path, planRefusal, "entries cannot be taken out: "+out[0].Code.String(),
				"delete the znode after its last reassignment has ended, or the next controller starts them again; "+
					problem.RemedyFor(out[0].Error(path), "write the next one, and to delete children of /admin"))
		}
		return false, nil
	}
	return false, fmt.Errorf("%s: other writers won too often", path)
}
