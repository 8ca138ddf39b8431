package reassign

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/timers"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// When the last steps of a move run: B6, B5 and B7 of phases.go.

// MakeFlushDue keeps the next FlushIfDue from waiting for other events.
func (rm *Manager) MakeFlushDue() {
	rm.flushQueued = false
	rm.flushNow = true
}

// FlushIfDue is Flush, unless a write has just failed. While old leaders of a large plan have yet to answer, it first
// lets the queued events pass: they may be those answers, each of which would cost its own writes.
func (rm *Manager) FlushIfDue(ctx context.Context) error {
	due := rm.flushNow || !rm.manyMoves || !rm.Demotions.AnyUnanswered()
	rm.flushNow = false
	if rm.Ledger.Empty() {
		return nil
	}
	if !due {
		if !rm.flushQueued {
			rm.flushQueued = true
			rm.Queue.Put(flushTopics{})
		}
		return nil
	}
	now := rm.Settings.Now()
	var err error
	if !rm.pause.After(now) {
		err = rm.Flush(ctx, now)
	}
	if wait := rm.pause.Sub(now); wait > 0 {
		rm.Timers.Schedule(wait, flushTopics{})
	} else if wait, ok := rm.Demotions.NextDeadline(now); ok && rm.Ledger.AnyPending() {
		rm.Timers.Schedule(wait, flushTopics{})
	}
	return err
}

// Flush finishes all moves that wait for no old leader.
func (rm *Manager) Flush(ctx context.Context, now time.Time) error {
	rm.Timers.Cancel(flushTopics{})
	release := rm.Ledger.PlanRelease(now)
	err := rm.noteDeletions(ctx, release.ToNote)
	if err == nil {
		release.Commit()
		err = rm.writeTargets(ctx, release.Topics)
	}
	if err != nil {
		rm.pauseAfterFailure()
	}
	return err
}

func (rm *Manager) pauseAfterFailure() { rm.pause = rm.Settings.Now().Add(timers.RetryDelay) }

// endOfMoves is the work that a failed write blocks.
const endOfMoves = "end of moves"

// retryTopic reports that B6 has failed for a topic. The next flush tries it again.
func (rm *Manager) retryTopic(topic string, why error) {
	rm.Damage.Block(zkpaths.TopicPath(topic), endOfMoves, "the end of a reassignment could not be written: "+why.Error(),
		problem.RemedyFor(why, "write it")+"; it keeps retrying")
	rm.pauseAfterFailure()
}

// removeEntries takes exactly the completed entries out of the admin znode
// (B7); those that the topic znode does not show yet wait.
func (rm *Manager) removeEntries(ctx context.Context) error {
	written := rm.Ledger.WrittenTargets()
	noZnode := rm.planCzxid == 0 && !rm.Settings.KafkaOrder // a new one causes an event
	if len(written) == 0 || noZnode {
		rm.Ledger.EntriesRemoved(written)
		return nil
	}
	tooLarge, err := rm.maybeRemoveFromZkReassignment(ctx, func(e zkpaths.Reassignment) bool {
		target, ok := written[e.Partition]
		// The old flow takes the partition's entry out whatever its target is now (C-154).
		matches := rm.Settings.Policy() == reassignment.TwelveSteps || slices.Equal(target, e.Replicas)
		return ok && matches
	})
	if tooLarge { // they go together with later ones, when the rest fits
		rm.pauseAfterFailure()
	} else if err == nil {
		rm.Ledger.EntriesRemoved(written)
	}
	return err
}

// DeleteLeavingReplicas is B5 for a topic whose own deletion starts, so that nothing needs to wait.
func (rm *Manager) DeleteLeavingReplicas(topic string) {
	rm.sendDeletions(rm.Ledger.TakeAllDeletions(topic))
}
