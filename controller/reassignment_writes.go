package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// dirtyTopics holds completed reassignments that the topic znodes and the admin znode do not show yet. Delaying
// those writes keeps 10,000 moves in one topic from rewriting its znode 10,000 times (adr/0011).
type dirtyTopics struct {
	topics  map[string]bool
	done    []zkpaths.Reassignment
	written time.Time
	pause   time.Time // earliest retry after a failure
}

// flushTopics is the timer event for delayed writes.
type flushTopics struct{}

func (flushTopics) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (flushTopics) Name() string      { return "FlushTopics" }

const (
	// largeTopic is the number of partitions from which a topic's znode is
	// rewritten at most once per rewriteGap.
	largeTopic = 100
	rewriteGap = 250 * time.Millisecond
)

func (d *dirtyTopics) add(tp kafka.TopicPartition, target []kafka.BrokerID) {
	d.topics[tp.Topic] = true
	if target != nil {
		d.done = append(d.done, zkpaths.Reassignment{Partition: tp, Replicas: target})
	}
}

// flushDue performs the delayed writes that are due. Small topics are written at once.
func (c *Controller) flushDue(ctx context.Context) error {
	if len(c.dirty.topics) == 0 && len(c.dirty.done) == 0 {
		return nil
	}
	size := 0
	for name := range c.dirty.topics {
		if t := c.state.Topic(name); t != nil && !t.Damaged {
			size = max(size, len(t.Partitions()))
		}
	}
	now := c.opts.Now()
	wait := c.dirty.pause.Sub(now)
	if max(size, len(c.dirty.done)) >= largeTopic {
		wait = max(wait, c.dirty.written.Add(rewriteGap).Sub(now))
	}
	var err error
	if wait <= 0 {
		c.dirty.written = now
		err = c.flushAll(ctx)
		wait = c.dirty.pause.Sub(now)
	}
	if wait > 0 {
		c.schedule(wait, flushTopics{})
	}
	return err
}

// endOfMoves is the aspect under which a failed delayed write is reported.
const endOfMoves = "end of moves"

// flushAll performs steps B6 and B7 for all moves completed since the last call.
func (c *Controller) flushAll(ctx context.Context) error {
	c.scheduled.cancel(flushTopics{})
	var topics []*statemachine.Topic
	for name := range c.dirty.topics {
		if t := c.state.Topic(name); t != nil && !t.Damaged {
			topics = append(topics, t)
		}
	}
	if len(topics) == 0 && len(c.dirty.done) == 0 {
		return nil
	}
	slices.SortFunc(topics, func(a, b *statemachine.Topic) int { return cmp.Compare(a.Name, b.Name) })
	failed, err := c.writeTopics(ctx, topics, asKnown)
	if err == nil {
		for _, t := range topics {
			if why := failed[t.Name]; why != nil {
				c.reportProblem(zkpaths.TopicPath(t.Name), endOfMoves, "the end of a reassignment could not be written: "+why.Error(), "give this process the right to write it; it keeps retrying")
				c.dirty.pause = c.opts.Now().Add(retryDelay)
				continue
			}
			c.clearProblem(zkpaths.TopicPath(t.Name), endOfMoves)
			delete(c.dirty.topics, t.Name)
		}
		err = c.dropDoneEntries(ctx)
	}
	if err != nil {
		c.dirty.pause = c.opts.Now().Add(retryDelay)
	}
	return err
}

// dropDoneEntries takes exactly the completed entries out of the admin znode
// (B7); those of topics whose znode could not be written wait.
func (c *Controller) dropDoneEntries(ctx context.Context) error {
	written := map[kafka.TopicPartition][]kafka.BrokerID{}
	var waiting []zkpaths.Reassignment
	for _, e := range c.dirty.done {
		if c.dirty.topics[e.Partition.Topic] {
			waiting = append(waiting, e)
		} else {
			written[e.Partition] = e.Replicas
		}
	}
	if len(written) == 0 {
		return nil
	}
	tooLarge, err := c.dropEntries(ctx, func(e zkpaths.Reassignment) bool {
		target, ok := written[e.Partition]
		// The old flow takes the partition's entry out whatever its target is now (C-154).
		return ok && (c.policy == reassign.TwelveSteps || slices.Equal(target, e.Replicas))
	})
	if tooLarge { // they go together with later ones, when the rest fits
		c.dirty.pause = c.opts.Now().Add(retryDelay)
	} else if err == nil {
		c.dirty.done = waiting
	}
	return err
}
