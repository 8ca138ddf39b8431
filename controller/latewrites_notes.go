package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/controller/internal/zkreassign/notes"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The reads and writes of package notes, which keeps the deletions that brokers owe after a reassignment.

// deletionNotesFound is the event that reads the notes of earlier controllers.
type deletionNotesFound struct{}

func (deletionNotesFound) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (deletionNotesFound) Name() string      { return "DeletionNotesFound" }

// lookForNotes queues a deletionNotesFound unless the failover's read-ahead shows that there are none. That read is
// not part of the event log, and need not be: a replay takes its events from the log.
func (l *lateWrites) lookForNotes(ctx context.Context) {
	c := l.c
	if c.opts.KafkaOrder {
		c.ahead.Fetch(ctx, []zkpaths.Read{notes.List})
	}
	if list, ok := c.ahead.Peek(notes.List); ok && list.Code == zkpaths.NoNode {
		l.noNotes = &list
	} else {
		c.queue.Put(deletionNotesFound{})
	}
}

func (c *Controller) onDeletionNotesFound(ctx context.Context, _ deletionNotesFound) error {
	if err := c.late.loadNotes(ctx); err != nil {
		return err
	}
	_, err := c.write(ctx, c.owed.RemoveEmptyDir())
	return err
}

// loadNotes reads the notes once in a term, and repeats their deletions.
func (l *lateWrites) loadNotes(ctx context.Context) error {
	c := l.c
	if c.owed.Loaded() {
		return nil
	}
	if l.noNotes != nil { // still true, since only this controller creates them
		c.ahead.KeepOnly(notes.List, *l.noNotes)
	}
	list, err := c.readOne(ctx, notes.List.Op, notes.List.Path, false)
	if err != nil {
		return err
	}
	nodes, err := c.read(ctx, notes.Reads(list))
	if err != nil {
		return err
	}
	if len(nodes) > 0 { // a deposed controller would judge them by an old view
		if err := c.checkRole(ctx); err != nil {
			return err
		}
	}
	inherited := c.owed.Load(list, nodes)
	c.sendDeletions(inherited.Repeat)
	_, err = c.bumpAndTellBrokers(ctx, inherited.Withdrawn)
	c.outbox.SendUnlessMerging()
	return err
}

// noteDeletions stores the replicas that topic znodes are about to drop.
func (l *lateWrites) noteDeletions(ctx context.Context, deletions []notes.Deletion) error {
	if len(deletions) == 0 {
		return nil
	}
	if err := l.loadNotes(ctx); err != nil {
		return err
	}
	return l.writeNotes(ctx, l.c.owed.Add(deletions))
}

func (l *lateWrites) writeNotes(ctx context.Context, plan notes.Plan) error {
	for len(plan.Writes) > 0 {
		out, err := l.c.write(ctx, plan.Writes)
		if err != nil {
			return err
		}
		plan = l.c.owed.Settle(plan, out)
	}
	return nil
}
