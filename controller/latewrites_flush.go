package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/damage"
	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/controller/internal/zkreassign/notes"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// flushTopics is the event that makes the writes of a large plan, retries writes, or ends the wait for an old leader.
type flushTopics struct{}

func (flushTopics) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (flushTopics) Name() string      { return "FlushTopics" }

// onFlushTopics leaves the work to afterEvent.
func (c *Controller) onFlushTopics(context.Context, flushTopics) error {
	c.late.queued, c.late.due = false, true
	return nil
}

// afterEvent makes the writes that an event may have made due: a broker's answer or death, a timer, or a repair.
func (l *lateWrites) afterEvent(ctx context.Context) {
	l.handleError(ctx, l.flushDue(ctx))
	l.handleError(ctx, l.writeNotes(ctx, l.c.owed.RemoveFinished()))
}

// beforeResigning makes a last attempt, even if a write has just failed.
func (l *lateWrites) beforeResigning(ctx context.Context) {
	l.handleError(ctx, l.flush(ctx, l.c.opts.Now()))
}

func (l *lateWrites) handleError(ctx context.Context, err error) {
	if err != nil {
		l.c.failed(ctx, []events.Event{flushTopics{}}, err)
	}
}

// flushDue is flush, unless a write has just failed. While old leaders of a large plan have yet to answer, it first
// lets the queued events pass: they may be those answers, each of which would cost its own writes.
func (l *lateWrites) flushDue(ctx context.Context) error {
	c := l.c
	due := l.due || !c.fast.inLargePlan() || !c.demotions.AnyUnanswered()
	l.due = false
	if len(l.topics) == 0 && len(l.done) == 0 {
		return nil
	}
	if !due {
		if !l.queued {
			l.queued = true
			c.queue.Put(flushTopics{})
		}
		return nil
	}
	now := c.opts.Now()
	var err error
	if !l.pause.After(now) {
		err = l.flush(ctx, now)
	}
	if wait := l.pause.Sub(now); wait > 0 {
		c.schedule(wait, flushTopics{})
	} else if wait, ok := c.demotions.NextDeadline(now); ok && len(l.topics) > 0 {
		c.schedule(wait, flushTopics{})
	}
	return err
}

// flush finishes all moves that wait for no old leader.
func (l *lateWrites) flush(ctx context.Context, now time.Time) error {
	l.c.scheduled.cancel(flushTopics{})
	topics, err := l.release(ctx, now)
	if err == nil {
		err = l.c.writeTargets(ctx, topics)
	}
	if err != nil {
		l.pauseAfterFailure()
	}
	return err
}

func (l *lateWrites) pauseAfterFailure() { l.pause = l.c.opts.Now().Add(retryDelay) }

// release releases the partitions that wait for no old leader, and notes the deletions that they owe. It returns the
// topics that have released partitions, sorted.
func (l *lateWrites) release(ctx context.Context, now time.Time) (topics []*statemachine.Topic, err error) {
	var ready []*dirtyPartition
	var owed []notes.Deletion
	for _, name := range slices.Sorted(maps.Keys(l.topics)) {
		t := l.c.state.Topic(name)
		if t == nil || t.Damaged {
			continue
		}
		anyReleased := false
		for _, n := range slices.Sorted(maps.Keys(l.topics[name])) { // the log must not depend on a map's order
			d := l.topics[name][n]
			if d.released {
				anyReleased = true
				continue
			}
			waits := l.awaitsOldLeader(d, now)
			if !waits {
				ready, anyReleased = append(ready, d), true
			}
			// Before 2.4, a request that is withdrawn during the wait would leave a successor no other trace of the move.
			noteAhead := !d.noted && l.c.policy == reassign.TwelveSteps
			if !waits || noteAhead {
				d.noted = true
				owed = l.appendOwed(owed, kafka.TopicPartition{Topic: name, Partition: n}, d)
			}
		}
		if anyReleased {
			topics = append(topics, t)
		}
	}
	if err := l.noteDeletions(ctx, owed); err != nil {
		return nil, err
	}
	for _, d := range ready {
		d.released = true
	}
	return topics, nil
}

// awaitsOldLeader asks about every replica, so that the waits for several brokers run at the same time.
func (l *lateWrites) awaitsOldLeader(d *dirtyPartition, now time.Time) (waits bool) {
	for _, id := range slices.Sorted(maps.Keys(d.left)) {
		waits = l.c.demotions.Awaits(id, d.left[id].after, now) || waits
	}
	return waits
}

// appendOwed appends the deletions of a partition that a successor could repeat.
func (l *lateWrites) appendOwed(owed []notes.Deletion, tp kafka.TopicPartition, d *dirtyPartition) []notes.Deletion {
	for id, left := range d.left {
		if deletion := d.deletion(tp, id); l.c.owed.WorthNoting(deletion, left.brokerEpoch) {
			owed = append(owed, deletion)
		}
	}
	return owed
}

// endOfMoves is the work that a failed write blocks.
const endOfMoves = "end of moves"

// retryTopic reports that B6 has failed for a topic. The next flush tries it again.
func (l *lateWrites) retryTopic(topic string, why error) {
	l.c.damage.Block(zkpaths.TopicPath(topic), endOfMoves, "the end of a reassignment could not be written: "+why.Error(),
		damage.RemedyFor(why, "write it")+"; it keeps retrying")
	l.pauseAfterFailure()
}

// topicWritten notes that B6 has succeeded for the released partitions of a topic, and returns their deletions.
func (l *lateWrites) topicWritten(topic string) []notes.Deletion {
	c := l.c
	c.damage.Unblock(zkpaths.TopicPath(topic), endOfMoves)
	for _, n := range slices.Sorted(maps.Keys(l.topics[topic])) {
		tp := kafka.TopicPartition{Topic: topic, Partition: n}
		if target, ok := l.done[tp]; ok && l.marked(tp).released {
			c.repeats.Log(c.log.WithFields(problem.Fields(tp)).WithField("replicas", target), logrus.InfoLevel, "reassignment completed")
		}
	}
	return l.takeDeletions(topic, func(d *dirtyPartition) bool { return d.released })
}

// removeEntries takes exactly the completed entries out of the admin znode
// (B7); those that the topic znode does not show yet wait.
func (l *lateWrites) removeEntries(ctx context.Context) error {
	c := l.c
	written := map[kafka.TopicPartition][]kafka.BrokerID{}
	for tp, target := range l.done {
		switch {
		case l.marked(tp) != nil:
		case c.planCzxid == 0 && !c.opts.KafkaOrder: // there was no admin znode, and a new one causes an event
			delete(l.done, tp)
		default:
			written[tp] = target
		}
	}
	if len(written) == 0 {
		return nil
	}
	tooLarge, err := c.removeFromZkReassignment(ctx, func(e zkpaths.Reassignment) bool {
		target, ok := written[e.Partition]
		// The old flow takes the partition's entry out whatever its target is now (C-154).
		return ok && (c.policy == reassign.TwelveSteps || slices.Equal(target, e.Replicas))
	})
	if tooLarge { // they go together with later ones, when the rest fits
		l.pauseAfterFailure()
	} else if err == nil {
		for tp := range written {
			delete(l.done, tp)
		}
	}
	return err
}
