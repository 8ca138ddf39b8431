package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/deletion"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// unconfirmed has the deleted topics that some broker may still have in its metadata (adr/0008).
//
// That request is sent only once. Queued requests are lost when a controller dies, and the next one repeats only
// what ZooKeeper still shows. So a topic stays there until the brokers have responded, for at most confirmWait.
type unconfirmed map[string]pendingAcks

// pendingAcks holds the brokers that have not acknowledged a topic's deletion.
type pendingAcks struct {
	brokers map[kafka.BrokerID]bool
	until   time.Time
}

const confirmWait = time.Second

// confirmTimeout is the timer event that ends confirmWait.
type confirmTimeout struct{}

func (confirmTimeout) Kind() events.Kind { return events.TopicDeletionKind }
func (confirmTimeout) Name() string      { return "ConfirmTimeout" }

// awaitDeletionAcks starts waiting for all brokers to acknowledge that the topics of ps are deleted.
func (c *Controller) awaitDeletionAcks(ps []*statemachine.Partition) {
	brokers, until := c.state.BrokerIDs(), time.Time{}
	for _, p := range ps {
		name := p.TopicPartition.Topic
		if !p.HasLeadership || len(brokers) == 0 {
			continue // UpdateMetadata says nothing about it
		}
		if until.IsZero() {
			until = c.confirmDeadline()
		}
		if f, ok := c.unconfirmed[name]; ok && f.until.Equal(until) {
			continue
		}
		c.unconfirmed[name] = pendingAcks{brokers: setOf(brokers), until: until}
	}
}

// confirmDeadline schedules a confirmTimeout and returns the deadline for a wait that starts now.
func (c *Controller) confirmDeadline() time.Time {
	c.schedule(confirmWait, confirmTimeout{})
	return c.opts.Now().Add(confirmWait)
}

// acknowledgeDeletions records the response to an UpdateMetadata. It reports whether some topic's deletion is now
// acknowledged by all brokers.
func (c *Controller) acknowledgeDeletions(e events.UpdateMetadataResponse) (all bool) {
	if e.Request == nil || len(c.unconfirmed) == 0 {
		return false
	}
	last := ""
	for _, p := range e.Request.Partitions {
		if p.Leader == kafka.LeaderDuringDelete && p.Topic != last {
			last = p.Topic
			all = c.acknowledgeDeletion(p.Topic, e.Broker) || all
		}
	}
	return all
}

// acknowledgeDeletion records that a broker knows of a deletion. It reports whether this was the last broker.
func (c *Controller) acknowledgeDeletion(topic string, id kafka.BrokerID) (all bool) {
	f, ok := c.unconfirmed[topic]
	if !ok || !f.brokers[id] {
		return false
	}
	delete(f.brokers, id)
	if len(f.brokers) > 0 {
		return false
	}
	delete(c.unconfirmed, topic)
	return true
}

// dropAcksOf stops waiting for brokers that left. It reports whether that ended the wait for some topic.
func (c *Controller) dropAcksOf(ids []kafka.BrokerID) (all bool) {
	for _, id := range ids {
		for topic := range c.unconfirmed {
			all = c.acknowledgeDeletion(topic, id) || all
		}
	}
	return all
}

// onConfirmTimeout continues without the brokers that have not responded in time.
func (c *Controller) onConfirmTimeout(ctx context.Context, e confirmTimeout) error {
	c.scheduled.cancel(e)
	now, more, all := c.opts.Now(), false, false
	for _, topic := range slices.Sorted(maps.Keys(c.unconfirmed)) {
		f := c.unconfirmed[topic]
		if f.until.After(now) {
			more = true
			continue
		}
		c.repeats.Log(c.log.WithField("topic", topic).WithField("brokers", slices.Sorted(maps.Keys(f.brokers))), logrus.WarnLevel, "brokers have not confirmed that the topic is gone; it is deleted without them")
		delete(c.unconfirmed, topic)
		all = true
	}
	if more {
		c.confirmDeadline()
	}
	if !all {
		return nil
	}
	return c.completeAcknowledged(ctx, deletion.Resume(c.state).Complete)
}
