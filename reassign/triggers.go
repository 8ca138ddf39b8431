package reassign

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The ways into phases.go: a new move, an ISR that has grown, a broker that is back, and a failover.

// maybeTriggerPartitionReassignment is Kafka's method of that name. It takes moves through their phases, and returns the
// errors by partition. A fatal error is returned for every partition.
func (rm *Manager) maybeTriggerPartitionReassignment(ctx context.Context, moves []Move) map[kafka.TopicPartition]error {
	for _, m := range moves {
		rm.Explain.MoveTried(m.Partition.TopicPartition)
	}
	slices.SortStableFunc(moves, func(a, b Move) int { return a.Partition.Compare(b.Partition.TopicPartition) })
	failed := map[kafka.TopicPartition]error{}
	failAll := func(moves []Move, err error) {
		for _, m := range moves {
			failed[m.Partition.TopicPartition] = err
		}
	}
	for _, some := range moveBatches(moves, rm.Settings.KafkaOrder) {
		refused, err := rm.onPartitionReassignment(ctx, some)
		maps.Copy(failed, refused)
		if outcome.IsFatal(err) {
			failAll(moves, err)
			break
		}
		if err != nil {
			failAll(some, err)
		}
	}
	return failed
}

// MaybeCompleteReassignment is Kafka's method of that name. It runs phase B for the moves among ps whose target is in sync.
// The cached leadership must be current.
func (rm *Manager) MaybeCompleteReassignment(ctx context.Context, ps []*statemachine.Partition) error {
	ready := slicesx.Filter(ps, func(p *statemachine.Partition) bool {
		if !rm.State.Moving(p.TopicPartition) || !p.HasLeadership {
			return false
		}
		return rm.isReassignmentComplete(p, p.Assignment, statemachine.ZKState{Leadership: p.Leadership})
	})
	return rm.endMoves(ctx, ready)
}

// EndRecoveredMoves ends the moves that waited only for a broker's failed replicas, which are healthy now. They
// may have joined the ISR already, and then no other event would end the moves.
func (rm *Manager) EndRecoveredMoves(ctx context.Context, id kafka.BrokerID, recovered []kafka.TopicPartition) error {
	var ps []*statemachine.Partition
	for _, tp := range recovered {
		if p := rm.State.Partition(tp); p != nil && rm.State.Moving(tp) && slices.Contains(p.ISR, id) {
			ps = append(ps, p)
		}
	}
	if len(ps) == 0 {
		return nil
	}
	if err := rm.ZKClient.UpdateLeaderAndISRCache(ctx, ps); err != nil {
		return err
	}
	return rm.MaybeCompleteReassignment(ctx, ps)
}

// MaybeResumeReassignments continues the reassignments whose target includes one of the brokers. It also ends those
// that have waited only for the guard's check of one of them.
func (rm *Manager) MaybeResumeReassignments(ctx context.Context, ids []kafka.BrokerID) error {
	listed := func(id kafka.BrokerID) bool { return slices.Contains(ids, id) }
	var resumed, mayEnd []*statemachine.Partition
	for _, tp := range rm.State.MovingPartitions() {
		switch p := rm.State.Partition(tp); {
		case p == nil:
		case slices.ContainsFunc(p.Assignment.Target(), listed):
			resumed = append(resumed, p)
		case rm.Settings.GuardsDisks && slices.ContainsFunc(p.Assignment.Removing, listed):
			// That broker may have been the leader that allowsEnd waited for. Phase A would cost a needless leader epoch.
			mayEnd = append(mayEnd, p)
		}
	}
	if err := rm.continueMoves(ctx, resumed); err != nil {
		return err
	}
	_, err := rm.ReadAndMaybeComplete(ctx, mayEnd, rm.Settings.LeadersWriteISRs())
	return err
}

// continueMoves continues stored moves.
func (rm *Manager) continueMoves(ctx context.Context, ps []*statemachine.Partition) error {
	moves := slicesx.Map(ps, func(p *statemachine.Partition) Move { return Move{Partition: p, Want: p.Assignment} })
	return rm.triggerStored(ctx, moves, "could not continue a reassignment; it waits for the next broker that starts, or controller")
}

// triggerStored is maybeTriggerPartitionReassignment for moves that nobody has just asked for. It reports each failure
// with a message.
func (rm *Manager) triggerStored(ctx context.Context, moves []Move, message string) error {
	for tp, why := range rm.maybeTriggerPartitionReassignment(ctx, moves) {
		if outcome.IsFatal(why) {
			return why
		}
		rm.Explain.StalledMove(tp, message, why)
	}
	return nil
}

// ReadAndMaybeComplete is MaybeCompleteReassignment for states that must be read, and perhaps watched again. It reuses ps.
func (rm *Manager) ReadAndMaybeComplete(ctx context.Context, ps []*statemachine.Partition, watch bool) (anyReady bool, err error) {
	zk, err := rm.ZKClient.ReadStates(ctx, ps, watch)
	if err != nil {
		return false, err
	}
	ready := slices.DeleteFunc(ps, func(p *statemachine.Partition) bool {
		return zk[p].Err != nil || !rm.isReassignmentComplete(p, p.Assignment, zk[p])
	})
	return len(ready) > 0, rm.endMoves(ctx, ready)
}

// ResumeStored continues the moves that a failover has found in topic znodes, except those in started.
func (rm *Manager) ResumeStored(ctx context.Context, started map[kafka.TopicPartition]bool) error {
	var rest []Move
	for _, tp := range rm.State.MovingPartitions() {
		p := rm.State.Partition(tp)
		if p == nil || started[tp] || !p.Assignment.Reassigning() {
			continue
		}
		if health.WhyNotResumable(p) != "" {
			rm.setMoveAside(p)
			continue
		}
		rest = append(rest, Move{Partition: p, Want: Resume(rm.State, p)})
	}
	return rm.triggerStored(ctx, rest, "could not continue a reassignment; it is set aside")
}

// ResumeRepaired continues stored reassignments that were not started in this term because a znode was unreadable.
func (rm *Manager) ResumeRepaired(ctx context.Context, ps []*statemachine.Partition) error {
	var stored []*statemachine.Partition
	for _, p := range ps {
		if !p.Assignment.Reassigning() || rm.State.Queued(p.TopicPartition.Topic) {
			continue
		}
		if health.WhyNotResumable(p) != "" {
			rm.setMoveAside(p)
			continue
		}
		rm.clearSetAsideReport(p)
		stored = append(stored, p)
	}
	return rm.continueMoves(ctx, stored)
}

// setMoveAside reports a stored move that cannot continue, and leaves its partition unchanged.
func (rm *Manager) setMoveAside(p *statemachine.Partition) {
	reason := fmt.Sprintf("the move of partition %d stored here cannot continue: %s", p.Partition, health.WhyNotResumable(p))
	rm.Damage.Block(zkpaths.TopicPath(p.TopicPartition.Topic), aboutMove(p), reason,
		"cancel it or set another target; the partition is left as it is")
	rm.State.SetMoving(p.TopicPartition, false)
	rm.setAside[p.TopicPartition] = true
}

// aboutMove names the work that setMoveAside blocks.
func aboutMove(p *statemachine.Partition) string { return fmt.Sprintf("move of %d", p.Partition) }

// clearSetAsideReport ends the report of setMoveAside, when the move is replaced or continues.
func (rm *Manager) clearSetAsideReport(p *statemachine.Partition) {
	rm.Damage.Unblock(zkpaths.TopicPath(p.TopicPartition.Topic), aboutMove(p))
}
