package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// PrepareBatches joins the changes of batches. Only a dry run has more than one.
func PrepareBatches(ctx context.Context, admin Admin, batches [][]zkpaths.Reassignment, additional bool, rate int64) (all Change, _ error) {
	var changes []Change
	for _, moves := range batches {
		c, err := PrepareMoves(ctx, admin, moves, additional, rate)
		if err != nil || len(batches) == 1 {
			return c, err
		}
		changes, all.Steps = append(changes, c), append(all.Steps, c.Steps...)
		all.keepersUnchecked = all.keepersUnchecked || c.keepersUnchecked
	}
	all.Notes = all.uncheckedNote()
	all.Apply = func(ctx context.Context, admin Admin) (results []Result, _ error) {
		for _, c := range changes {
			more, err := c.Apply(ctx, admin)
			if results = append(results, more...); err != nil {
				return results, err
			}
		}
		return results, nil
	}
	return all, nil
}

// PrepareMoves checks a plan. With --zookeeper one invalid move rejects the whole
// plan, because a znode gets no response. Through brokers only an unknown partition
// does; otherwise the controller accepts or rejects each move. Either way, nothing
// starts if a move could remove the last in-sync replica.
func PrepareMoves(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, additional bool, rate int64) (Change, error) {
	described, err := describeCurrent(ctx, admin, TopicsOf(PartitionsOf(moves)), false)
	if err != nil {
		return Change{}, err
	}
	if additional {
		moving, err := admin.ListMoves(ctx)
		if err != nil {
			return Change{}, err
		}
		markMoves(described, moving)
	}
	topics := IndexTopics(described)
	if err := admin.CheckMoves(ctx, moves, topics, additional); err != nil {
		return Change{}, err
	}
	live, err := LiveBrokers(ctx, admin)
	if err != nil {
		return Change{}, err
	}
	invalid := checkPlan(moves, topics, live)
	unknown := func(m zkpaths.Reassignment) bool { _, ok := topics.partition(m.Partition); return !ok }
	if _, znode := admin.(ByZnode); invalid != nil && (znode || slices.ContainsFunc(moves, unknown)) {
		heldBack := errors.New("not started, because another reassignment of the plan is refused")
		return Change{Refusals: CheckEachMove(moves, topics, live, heldBack)}, invalid
	}
	guarded, err := guardMoves(ctx, admin, moves)
	if err != nil {
		return guarded, err
	}
	c := describeMoves(moves, topics)
	c.keepersUnchecked = guarded.keepersUnchecked
	c.Notes = append(c.uncheckedNote(), rollbackNotes(moves, topics)...)
	var t throttles
	if rate != NoThrottle {
		t = throttlesFor(moves, topics, live, rate)
		if err := t.checkLength(ctx, admin); err != nil {
			return Change{}, err
		}
		c.Notes = append(c.Notes, fmt.Sprintf(`throttle of %d bytes a second, until "reassign verify" removes it`, rate))
	}
	c.Apply = func(ctx context.Context, admin Admin) ([]Result, error) {
		if a, ok := admin.(ByRequest); ok && a.validateOnly && invalid != nil {
			return CheckEachMove(moves, topics, live, nil), nil
		}
		if rate == NoThrottle {
			return admin.StartMoves(ctx, moves)
		}
		return startThrottled(ctx, admin, moves, t)
	}
	return addDirMoves(ctx, admin, moves, c)
}

// RefuseAll returns the change of moves that err has refused as a whole.
func RefuseAll(moves []zkpaths.Reassignment, err error) Change {
	return Change{Refusals: slicesx.Map(moves, func(m zkpaths.Reassignment) Result { return ResultOf(m.Partition.String(), "", err) })}
}

// describeMoves returns a change with the steps of moves.
func describeMoves(moves []zkpaths.Reassignment, topics TopicIndex) Change {
	c := Change{Activity: "starting " + humanize.Counted(len(moves), "reassignment"), InDoubt: `the reassignments may have begun: see "reassign list"`}
	back := rollback(moves, topics)
	for i, m := range moves {
		c.Steps = append(c.Steps, Result{Item: m.Partition.String(), Plan: fmt.Sprintf("move %s from %s to %s", m.Partition, humanize.BrokerList(back[i].Replicas), humanize.BrokerList(m.Replicas))})
	}
	return c
}

// rollbackNotes says how to undo moves. The cluster cannot tell that for one that is in progress:
// it has overwritten the order of the old replicas, and with it the preferred leader.
func rollbackNotes(moves []zkpaths.Reassignment, topics TopicIndex) []string {
	var starting []zkpaths.Reassignment
	running := false
	for _, m := range moves {
		if p, _ := topics.partition(m.Partition); p.Assignment().Reassigning() {
			running = true
		} else if !slices.Equal(p.Replicas, m.Replicas) {
			starting = append(starting, m)
		}
	}
	if !running {
		return []string{"to go back, execute: " + planfile.Of(rollback(moves, topics)).String()}
	}
	notes := []string{"partitions of this plan are being reassigned already; to go back, use the rollback of the first execute"}
	if len(starting) > 0 {
		notes = append(notes, "for those that start only now, execute: "+planfile.Of(rollback(starting, topics)).String())
	}
	return notes
}

// rollback returns the moves that undo others. As in a cancellation, a partition that is being
// reassigned goes back to its original replicas.
func rollback(moves []zkpaths.Reassignment, topics TopicIndex) (back []zkpaths.Reassignment) {
	for _, m := range moves {
		p, _ := topics.partition(m.Partition)
		back = append(back, zkpaths.Reassignment{Partition: m.Partition, Replicas: p.Assignment().Original()})
	}
	return back
}

// checkPlan returns an error if a move is invalid. As in Kafka, only a broker that gets a new
// replica has to be live.
func checkPlan(moves []zkpaths.Reassignment, topics TopicIndex, live map[kafka.BrokerID]placement.BrokerRack) error {
	var missing []kafka.TopicPartition
	for _, m := range moves {
		p, ok := topics.partition(m.Partition)
		switch t := topics[m.Partition.Topic]; {
		case t.Deleting:
			return fmt.Errorf("topic %s is marked for deletion; take it out of the file", t.Name)
		case !ok && t.Error != "":
			return fmt.Errorf("topic %s: %s", t.Name, t.Error)
		case !ok:
			missing = append(missing, m.Partition)
			continue
		}
		for _, id := range kafka.Without(m.Replicas, p.Assignment().Original()) {
			if _, ok := live[id]; !ok {
				return fmt.Errorf("%s: broker %d is not registered; start it, or change the file", m.Partition, id)
			}
		}
	}
	if missing != nil {
		return fmt.Errorf("there is no such partition: %s", humanize.List(missing))
	}
	return nil
}

// CheckEachMove returns a result for each move: checkPlan's error, or else ifValid.
func CheckEachMove(moves []zkpaths.Reassignment, topics TopicIndex, live map[kafka.BrokerID]placement.BrokerRack, ifValid error) []Result {
	results := make([]Result, len(moves))
	for i, m := range moves {
		results[i] = ResultOf(m.Partition.String(), "", cmp.Or(checkPlan(moves[i:i+1], topics, live), ifValid))
	}
	return results
}

// PrepareCancel returns the change that cancels the moves of a plan, or all moves if it is empty.
func PrepareCancel(ctx context.Context, admin Admin, plan []zkpaths.Reassignment) (Change, error) {
	moves, err := admin.ListMoves(ctx)
	if err != nil {
		return Change{}, err
	}
	only := partitionSet(plan)
	moves = slices.DeleteFunc(moves, func(o Move) bool { return len(only) > 0 && !only[o.topicPartition] })
	guarded, err := guardMoves(ctx, admin, cancellations(moves))
	if err != nil {
		return guarded, err
	}
	c := Change{
		Notes:   guarded.uncheckedNote(),
		InDoubt: `the reassignments may have been canceled: see "reassign list"`,
		Apply: func(ctx context.Context, admin Admin) ([]Result, error) {
			if len(moves) == 0 {
				return nil, nil
			}
			return admin.CancelMoves(ctx, moves)
		},
	}
	for _, o := range moves {
		c.Steps = append(c.Steps, Result{Item: o.Partition, Plan: fmt.Sprintf("cancel %s: back to %s", o.Partition, humanize.BrokerList(kafka.Without(o.Replicas, o.Adding)))})
	}
	if c, err = cancelDirMoves(ctx, admin, plan, c); err == nil && len(c.Steps) == 0 {
		err = errors.New("no such reassignment is in progress")
	}
	c.Activity = "canceling " + humanize.Counted(len(c.Steps), "reassignment")
	return c, err
}

// cancellations returns a reassignment without replicas for each move, as in Kafka's request.
func cancellations(moves []Move) []zkpaths.Reassignment {
	cancels := make([]zkpaths.Reassignment, len(moves))
	for i, o := range moves {
		cancels[i].Partition = o.topicPartition
	}
	return cancels
}
