package reassign

import (
	"context"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The requests that start, cancel and list reassignments.

// AlterReassignments starts or cancels moves by request (spec/controller.md §7.9).
func (rm *Manager) AlterReassignments(ctx context.Context, e events.AlterReassignments) error {
	if rm.Settings.Policy() == reassignment.TwelveSteps {
		e.Reply(kafka.UnsupportedVersion, nil)
		return nil
	}
	rows := make([]events.RowError, len(e.Partitions))
	var moves []Move
	index := map[kafka.TopicPartition]int{}
	for i, row := range e.Partitions {
		m, refusal := rm.unlessWaived(FromRequest(rm.State, row.Partition, row.Target, row.Cancel))
		if refusal != nil {
			rows[i] = rowError(refusal)
			continue
		}
		if _, twice := index[row.Partition]; twice {
			rows[i] = events.RowError{Error: kafka.InvalidRequest, Message: "the request names the partition twice"}
			continue
		}
		index[row.Partition] = i
		moves = append(moves, m)
	}
	err := rm.removeEntriesOf(ctx, slices.Collect(maps.Keys(index))) // a request overrides the admin znode
	if err == nil {
		for tp, why := range rm.maybeTriggerPartitionReassignment(ctx, moves) {
			rows[index[tp]] = rowError(why)
			if outcome.IsFatal(why) {
				err = why
			}
		}
	}
	if err != nil {
		e.Reply(outcome.ErrorCode(err), nil)
		return err
	}
	e.Reply(kafka.NoError, rows)
	return nil
}

func rowError(err error) events.RowError {
	r := reassignment.RefusalOf(err)
	return events.RowError{Error: r.Code, Message: r.Reason}
}

// ListReassignments answers from memory. A move is in progress until its topic znode may be written.
func (rm *Manager) ListReassignments(e events.ListReassignments) {
	tps, ending := e.Partitions, rm.Ledger.EndingMoves()
	if e.All {
		tps = slices.AppendSeq(rm.State.MovingPartitions(), maps.Keys(ending))
		tps = slices.AppendSeq(tps, maps.Keys(rm.setAside))
		kafka.SortPartitions(tps)
		tps = slices.Compact(tps)
	}
	var rows []events.OngoingReassignment
	for _, tp := range tps {
		if p := rm.State.Partition(tp); p != nil && p.Assignment.Reassigning() {
			rows = append(rows, events.OngoingReassignment{Partition: tp, ReplicaAssignment: p.Assignment})
		} else if a, ok := ending[tp]; ok {
			rows = append(rows, events.OngoingReassignment{Partition: tp, ReplicaAssignment: a})
		}
	}
	e.Reply(kafka.NoError, rows)
}
