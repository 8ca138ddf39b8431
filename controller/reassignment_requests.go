package controller

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
)

// onAlterReassignments starts or cancels moves by request (spec/controller.md §7.9).
func (c *Controller) onAlterReassignments(ctx context.Context, e events.AlterReassignments) error {
	if c.policy == reassign.TwelveSteps {
		e.Reply(kafka.UnsupportedVersion, nil)
		return nil
	}
	rows := make([]events.RowError, len(e.Partitions))
	var moves []reassign.Move
	index := map[kafka.TopicPartition]int{}
	for i, row := range e.Partitions {
		m, refusal := c.unlessUnguarded(reassign.FromRequest(c.state, row.Partition, row.Target, row.Cancel))
		if refusal != nil {
			rows[i] = events.RowError{Error: refusal.Code, Message: refusal.Reason}
			continue
		}
		if _, twice := index[row.Partition]; twice {
			rows[i] = events.RowError{Error: kafka.InvalidRequest, Message: "the request names the partition twice"}
			continue
		}
		index[row.Partition] = i
		moves = append(moves, m)
	}
	err := c.removeEntriesOf(ctx, slices.Collect(maps.Keys(index))) // a request overrides the admin znode
	if err == nil {
		for tp, why := range c.triggerMoves(ctx, moves) {
			rows[index[tp]] = events.RowError{Error: kafka.UnknownServerError, Message: why.Error()}
			if r, ok := errors.AsType[*reassign.Refusal](why); ok {
				rows[index[tp]] = events.RowError{Error: r.Code, Message: r.Reason}
			}
			if isFatal(why) {
				err = why
			}
		}
	}
	if err != nil {
		e.Reply(topLevel(err), nil)
		return err
	}
	e.Reply(kafka.NoError, rows)
	return nil
}

// onListReassignments answers from memory. A move is in progress until its topic znode may be written.
func (c *Controller) onListReassignments(_ context.Context, e events.ListReassignments) error {
	tps, ending := e.Partitions, c.late.endingMoves()
	if e.All {
		tps = slices.AppendSeq(c.state.MovingPartitions(), maps.Keys(ending))
		tps = slices.AppendSeq(tps, c.repair.movesSetAside())
		kafka.SortPartitions(tps)
		tps = slices.Compact(tps)
	}
	var rows []events.OngoingReassignment
	for _, tp := range tps {
		if p := c.state.Partition(tp); p != nil && p.Assignment.Reassigning() {
			rows = append(rows, events.OngoingReassignment{Partition: tp, ReplicaAssignment: p.Assignment})
		} else if a, ok := ending[tp]; ok {
			rows = append(rows, events.OngoingReassignment{Partition: tp, ReplicaAssignment: a})
		}
	}
	e.Reply(kafka.NoError, rows)
	return nil
}
