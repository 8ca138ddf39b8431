package reassign

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The reads and writes of pending.Owed, which keeps the deletions that brokers owe after a reassignment.

// LookForNotes queues a deletionNotesFound unless the failover's read-ahead shows that there are none. That read is
// not part of the event log, and need not be: a replay takes its events from the log.
func (rm *Manager) LookForNotes(ctx context.Context) {
	if list, ok := rm.ZKClient.PeekOrFetch(ctx, pending.ListNotes); ok && list.Code == zkpaths.NoNode {
		rm.noNotes = &list
	} else {
		rm.Queue.Put(deletionNotesFound{})
	}
}

// ResumeNotedDeletions repeats the deletions that earlier controllers have noted.
func (rm *Manager) ResumeNotedDeletions(ctx context.Context) error {
	if err := rm.loadNotes(ctx); err != nil {
		return err
	}
	_, err := rm.ZKClient.Write(ctx, rm.Owed.RemoveEmptyDir())
	return err
}

// loadNotes reads the notes once in a term, and repeats their deletions.
func (rm *Manager) loadNotes(ctx context.Context) error {
	if rm.Owed.Loaded() {
		return nil
	}
	if rm.noNotes != nil { // still true, since only this controller creates them
		rm.ZKClient.Reuse(pending.ListNotes, *rm.noNotes)
	}
	list, err := rm.ZKClient.ReadNode(ctx, pending.ListNotes)
	if err != nil {
		return err
	}
	nodes, err := rm.ZKClient.Read(ctx, pending.NoteReads(list))
	if err != nil {
		return err
	}
	if len(nodes) > 0 { // a deposed controller would judge them by an old view
		if err := rm.ZKClient.CheckRole(ctx); err != nil {
			return err
		}
	}
	inherited := rm.Owed.Load(list, nodes)
	rm.sendDeletions(inherited.Repeat)
	_, err = rm.PartitionStateMachine.UpdateLeaderEpochsAndAddRequests(ctx, inherited.Withdrawn)
	rm.Outbox.SendUnlessMerging()
	return err
}

// noteDeletions stores the replicas that topic znodes are about to drop.
func (rm *Manager) noteDeletions(ctx context.Context, deletions []pending.Deletion) error {
	if len(deletions) == 0 {
		return nil
	}
	if err := rm.loadNotes(ctx); err != nil {
		return err
	}
	return rm.writeNotes(ctx, rm.Owed.Add(deletions))
}

func (rm *Manager) writeNotes(ctx context.Context, plan pending.NotePlan) error {
	for len(plan.Writes) > 0 {
		out, err := rm.ZKClient.Write(ctx, plan.Writes)
		if err != nil {
			return err
		}
		plan = rm.Owed.Settle(plan, out)
	}
	return nil
}

// RemoveFinishedNotes removes the notes whose deletions the brokers have confirmed.
func (rm *Manager) RemoveFinishedNotes(ctx context.Context) error {
	return rm.writeNotes(ctx, rm.Owed.RemoveFinished())
}
