package controller

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// dirtyTopics holds what remains to be done after replicas have left their partitions in memory: the writes of
// the topic znodes and of the admin znode, and the deletion of those replicas. It outlasts an event only if a
// write fails.
//
// A replica is deleted only after the topic znode has dropped it. Otherwise the next controller would have it
// created again, empty, and an unclean election could choose it (adr/0011).
type dirtyTopics struct {
	topics map[string][]leftReplica // the znodes to write, each with the replicas that wait for it
	done   []zkpaths.Reassignment
	pause  time.Time // earliest retry after a failure
}

// leftReplica is a replica that has been stopped and has left the ISR, with the request that deletes it.
type leftReplica struct {
	broker kafka.BrokerID
	stop   control.StopPartition
}

// flushTopics is the timer event that retries the writes.
type flushTopics struct{}

func (flushTopics) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (flushTopics) Name() string      { return "FlushTopics" }

// mark notes that a topic's znode must be written, and that replicas are to be deleted afterwards.
func (d *dirtyTopics) mark(topic string, left ...leftReplica) {
	d.topics[topic] = append(d.topics[topic], left...)
}

func (d *dirtyTopics) marked(topic string) bool {
	_, ok := d.topics[topic]
	return ok
}

// completed reports whether an entry of the admin znode is complete except for its final writes.
func (d *dirtyTopics) completed(e zkpaths.Reassignment) bool {
	return slices.ContainsFunc(d.done, func(done zkpaths.Reassignment) bool {
		return done.Partition == e.Partition && slices.Equal(done.Replicas, e.Replicas)
	})
}

// deleteLeftReplicas sends the deletions that waited for a topic's znode, and removes the topic's mark.
func (c *Controller) deleteLeftReplicas(topic string) {
	for _, r := range c.dirty.topics[topic] {
		p := c.state.Partition(r.stop.TopicPartition)
		if p != nil && c.state.Registered(r.broker) && !slices.Contains(p.Assignment.Replicas, r.broker) { // a later move may have added it again
			c.outbox.Stop(r.broker, r.stop)
		}
	}
	delete(c.dirty.topics, topic)
}

// flushDue is flushAll, unless a write has just failed.
func (c *Controller) flushDue(ctx context.Context) error {
	if len(c.dirty.topics) == 0 && len(c.dirty.done) == 0 {
		return nil
	}
	now := c.opts.Now()
	var err error
	if !c.dirty.pause.After(now) {
		err = c.flushAll(ctx)
	}
	if wait := c.dirty.pause.Sub(now); wait > 0 {
		c.schedule(wait, flushTopics{})
	}
	return err
}

// endOfMoves is the aspect under which a failed write is reported.
const endOfMoves = "end of moves"

// flushAll performs steps B6, B5 and B7, in this order, for all moves completed since the last call.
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
			c.deleteLeftReplicas(t.Name)
		}
		c.outbox.FlushUnlessHeld()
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
		if c.dirty.marked(e.Partition.Topic) {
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
