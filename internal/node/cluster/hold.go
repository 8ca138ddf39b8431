package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A hold keeps a reassignment from ending: its new replicas fetch nothing. It is not the fault pause, because a
// test's own pause and resume must neither end it nor be ended by it, and because a restart ends a pause.
type hold struct {
	tp       kafka.TopicPartition
	target   []kafka.BrokerID
	replicas []kafka.BrokerID // the new ones
	started  bool             // the controller has accepted the plan
	ended    chan struct{}
}

// holds are those in force. A partition has several while a call replaces its plan, which may yet be refused.
type holds struct {
	mu  sync.Mutex
	all []*hold
}

// replicasOf returns the held replicas of a partition. The caller holds mu.
func (hs *holds) replicasOf(tp kafka.TopicPartition) (ids []kafka.BrokerID) {
	for _, h := range hs.all {
		if h.tp == tp {
			ids = append(ids, h.replicas...)
		}
	}
	return slicesx.SortedSet(ids)
}

// HeldReplicas returns the replicas of a partition that a hold keeps from fetching.
func (c *Cluster) HeldReplicas(tp kafka.TopicPartition) []kafka.BrokerID {
	c.holds.mu.Lock()
	defer c.holds.mu.Unlock()
	return c.holds.replicasOf(tp)
}

// ReassignAndHold is like Reassign, but the new replicas fetch nothing until AwaitReassignment, DeleteTopic, a heal or
// a reset ends the hold, or until someone cancels or replaces the plan. If it fails, it leaves no hold of its own.
func (c *Cluster) ReassignAndHold(ctx context.Context, tp kafka.TopicPartition, target []kafka.BrokerID) error {
	if err := c.checkReassignment(tp, target); err != nil {
		return err
	}
	h, err := c.beginHold(tp, target) // first, since a new replica can catch up before Reassign returns
	if err != nil {
		return err
	}
	if err := c.Reassign(ctx, tp, target); err != nil {
		c.endHolds(func(other *hold) bool { return other == h })
		return err
	}
	c.holds.mu.Lock()
	h.started = true
	c.holds.mu.Unlock()
	c.NoteFault(fmt.Sprintf("the reassignment of %s is held: it is not copied to %s", tp, humanize.Brokers(h.replicas)), h.replicas...)
	go c.watchPlan(h)
	return nil
}

func (c *Cluster) beginHold(tp kafka.TopicPartition, target []kafka.BrokerID) (*hold, error) {
	c.holds.mu.Lock()
	defer c.holds.mu.Unlock()
	replicas, err := c.Replicas(tp)
	if err != nil {
		return nil, err
	}
	added := kafka.Without(target, kafka.Without(replicas, c.holds.replicasOf(tp))) // a held replica is still new
	if len(added) == 0 {
		return nil, errkind.NotNow("the reassignment of %s from %s to %s cannot be held, because it adds no replica; "+
			"name a broker that has none, and start one more broker if all have one", tp, humanize.BrokerList(replicas), humanize.BrokerList(target))
	}
	for _, id := range added {
		if c.Brokers.WithID(id) == nil {
			return nil, errkind.NotNow("the reassignment of %s cannot be held, because broker %d runs in another process; pause it through that one's admin port", tp, id)
		}
	}
	h := &hold{tp: tp, target: slices.Clone(target), replicas: added, ended: make(chan struct{})}
	c.holds.all = append(c.holds.all, h)
	c.sendHeldReplicas(tp)
	return h, nil
}

// endHolds ends the holds that match. matches is called with holds.mu locked.
func (c *Cluster) endHolds(matches func(*hold) bool) {
	c.holds.mu.Lock()
	defer c.holds.mu.Unlock()
	for _, h := range slicesx.Filter(c.holds.all, matches) {
		c.holds.all = slicesx.Filter(c.holds.all, func(other *hold) bool { return other != h })
		if h.started && len(c.holds.replicasOf(h.tp)) == 0 {
			c.NoteFault(fmt.Sprintf("the reassignment of %s is no longer held", h.tp), h.replicas...)
		}
		c.sendHeldReplicas(h.tp)
		close(h.ended)
	}
}

func (c *Cluster) endAllHolds() { c.endHolds(func(*hold) bool { return true }) }

// sendHeldReplicas updates all brokers. The caller holds holds.mu, so that the updates arrive in order.
func (c *Cluster) sendHeldReplicas(tp kafka.TopicPartition) {
	ids := c.holds.replicasOf(tp)
	for _, e := range c.Brokers.All() {
		e.Node.HoldReplicas(tp, ids)
	}
}

// watchPlan ends a hold if an admin client cancels or replaces its plan. Otherwise the hold would stall the partition's
// next reassignment, or a new topic of the same name.
func (c *Cluster) watchPlan(h *hold) {
	ctx, cancel := ctxtime.UntilClosed(context.Background(), c.closing, errkind.ErrStopping)
	defer cancel()
	checked := planZxids{topic: -1}
	_ = c.Poll(ctx, func() (bool, error) { // it fails only when the cluster is closed
		select {
		case <-h.ended:
			return true, nil
		default:
		}
		// Decoding the znodes at every poll would be slow for a topic with many holds.
		if zxids := c.planZxids(h.tp.Topic); zxids != checked {
			checked = zxids
			c.endOutdatedHolds(h.tp)
		}
		return false, nil
	})
}

// planZxids are the last writes of the znodes that runningTarget reads; 0 for one that is missing.
type planZxids struct{ topic, plan int64 }

func (c *Cluster) planZxids(topic string) planZxids {
	_, assignment, _ := c.znode(zkpaths.TopicPath(topic))
	_, plan, _ := c.znode(zkpaths.ReassignPartitions)
	return planZxids{assignment.Mzxid, plan.Mzxid}
}

// endOutdatedHolds ends the holds of a partition whose plan is no longer being carried out.
func (c *Cluster) endOutdatedHolds(tp kafka.TopicPartition) {
	c.endHolds(func(h *hold) bool { return h.tp == tp && h.started && !slices.Equal(c.runningTarget(tp), h.target) })
}

// runningTarget returns the target of a partition's reassignment, or nil. Unlike reassignmentOf, it prefers the topic's
// znode, because the controller may yet refuse a newer plan.
func (c *Cluster) runningTarget(tp kafka.TopicPartition) []kafka.BrokerID {
	a, err := c.assignmentOf(tp)
	switch {
	case err != nil:
		return nil
	case a.Reassigning():
		return a.Target()
	}
	return c.plannedTarget(tp) // before 2.4, only the plan has the target
}
