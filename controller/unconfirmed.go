package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/deletion"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// unconfirmed tracks requests that are sent only once and have no response yet: to delete a replica that left its
// partition, and to drop a deleted topic from the metadata (adr/0008).
//
// Queued requests are lost when a controller dies, and the next one repeats only what ZooKeeper still shows. So a
// move (B6, B7) or a topic stays there until the brokers have responded, for at most confirmWait.
type unconfirmed struct {
	deletes map[kafka.TopicPartition]map[kafka.BrokerID]int // StopReplica requests that delete and are on their way
	ends    map[kafka.TopicPartition]pendingEnd             // written when deletes has no more of the partition
	topics  map[string]pendingAcks
}

func newUnconfirmed() unconfirmed {
	return unconfirmed{map[kafka.TopicPartition]map[kafka.BrokerID]int{}, map[kafka.TopicPartition]pendingEnd{}, map[string]pendingAcks{}}
}

// pendingEnd is a completed move whose final writes are delayed.
type pendingEnd struct {
	target []kafka.BrokerID // takes this entry out of the admin znode; nil: none
	until  time.Time
}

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

// sent notes the replicas that a request deletes, except those of topics being deleted.
func (u *unconfirmed) sent(a control.Addressed, deleting func(string) bool) {
	r, ok := a.Request.(*control.StopReplicaRequest)
	if !ok {
		return
	}
	for _, s := range r.Partitions {
		if !s.Delete || deleting(s.Topic) {
			continue
		}
		if u.deletes[s.TopicPartition] == nil {
			u.deletes[s.TopicPartition] = map[kafka.BrokerID]int{}
		}
		u.deletes[s.TopicPartition][a.To]++
	}
}

// leaving returns a with the replicas whose deletion is unconfirmed; see decide.Abandon.
func (u *unconfirmed) leaving(tp kafka.TopicPartition, a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	if len(u.deletes[tp]) == 0 {
		return a
	}
	return decide.Abandon(a, slices.Sorted(maps.Keys(u.deletes[tp])))
}

func (u *unconfirmed) forgetTopic(name string) {
	delete(u.topics, name)
	maps.DeleteFunc(u.deletes, func(tp kafka.TopicPartition, _ map[kafka.BrokerID]int) bool { return tp.Topic == name })
	maps.DeleteFunc(u.ends, func(tp kafka.TopicPartition, _ pendingEnd) bool { return tp.Topic == name })
}

// endMove lets the end of a move be written: now, or when the replicas it
// removed are confirmed to be deleted. target nil means that only the topic
// znode is out of date.
func (c *Controller) endMove(tp kafka.TopicPartition, target []kafka.BrokerID) {
	if len(c.unconfirmed.deletes[tp]) == 0 {
		c.dirty.add(tp, target)
		return
	}
	c.unconfirmed.ends[tp] = pendingEnd{target, c.confirmDeadline()}
}

// keepAdminEntry prevents the delayed end of an earlier move from removing a newer entry from the admin znode.
func (c *Controller) keepAdminEntry(tp kafka.TopicPartition) {
	if e, ok := c.unconfirmed.ends[tp]; ok {
		e.target = nil
		c.unconfirmed.ends[tp] = e
	}
}

// endDelayed reports whether an entry of the admin znode is complete except for its final writes.
func (c *Controller) endDelayed(e zkpaths.Reassignment) bool {
	return slices.Equal(c.unconfirmed.ends[e.Partition].target, e.Replicas) ||
		slices.ContainsFunc(c.dirty.done, func(d zkpaths.Reassignment) bool {
			return d.Partition == e.Partition && slices.Equal(d.Replicas, e.Replicas)
		})
}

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
		if f, ok := c.unconfirmed.topics[name]; ok && f.until.Equal(until) {
			continue
		}
		c.unconfirmed.topics[name] = pendingAcks{brokers: setOf(brokers), until: until}
	}
}

// confirmDeadline schedules a confirmTimeout and returns the deadline for a wait that starts now.
func (c *Controller) confirmDeadline() time.Time {
	c.schedule(confirmWait, confirmTimeout{})
	return c.opts.Now().Add(confirmWait)
}

// confirmDeletes records the response to a StopReplica that deletes. As in Kafka, failures are not retried.
func (c *Controller) confirmDeletes(e events.StopReplicaResponse) {
	for _, s := range e.Request.Partitions {
		if brokers := c.unconfirmed.deletes[s.TopicPartition]; s.Delete && brokers[e.Broker] > 0 {
			if brokers[e.Broker]--; brokers[e.Broker] == 0 {
				c.confirmed(s.TopicPartition, e.Broker)
			}
		}
	}
}

// confirmed records that a broker has no pending deletion for a partition.
func (c *Controller) confirmed(tp kafka.TopicPartition, id kafka.BrokerID) {
	delete(c.unconfirmed.deletes[tp], id)
	if len(c.unconfirmed.deletes[tp]) > 0 {
		return
	}
	delete(c.unconfirmed.deletes, tp)
	if e, ok := c.unconfirmed.ends[tp]; ok {
		delete(c.unconfirmed.ends, tp)
		c.dirty.add(tp, e.target)
	}
}

// acknowledgeDeletions records the response to an UpdateMetadata. It reports whether some topic's deletion is now
// acknowledged by all brokers.
func (c *Controller) acknowledgeDeletions(e events.UpdateMetadataResponse) (all bool) {
	if e.Request == nil || len(c.unconfirmed.topics) == 0 {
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
	f, ok := c.unconfirmed.topics[topic]
	if !ok || !f.brokers[id] {
		return false
	}
	delete(f.brokers, id)
	if len(f.brokers) > 0 {
		return false
	}
	delete(c.unconfirmed.topics, topic)
	return true
}

// dropAcksOf stops waiting for brokers that left. It reports whether that ended the wait for some topic.
func (c *Controller) dropAcksOf(ids []kafka.BrokerID) (all bool) {
	for _, id := range ids {
		for tp, brokers := range c.unconfirmed.deletes {
			if brokers[id] > 0 {
				c.confirmed(tp, id)
			}
		}
		for topic := range c.unconfirmed.topics {
			all = c.acknowledgeDeletion(topic, id) || all
		}
	}
	return all
}

// onConfirmTimeout continues without the brokers that have not responded in time.
func (c *Controller) onConfirmTimeout(ctx context.Context, e confirmTimeout) error {
	c.scheduled.cancel(e)
	now, more, all := c.opts.Now(), false, false
	for _, tp := range slices.SortedFunc(maps.Keys(c.unconfirmed.ends), kafka.TopicPartition.Compare) {
		if c.unconfirmed.ends[tp].until.After(now) {
			more = true
			continue
		}
		ids := slices.Sorted(maps.Keys(c.unconfirmed.deletes[tp]))
		c.repeats.Log(c.log.WithFields(partitionFields(tp)).WithField("brokers", ids), logrus.WarnLevel, "brokers have not confirmed that they deleted replicas that left; the move ends without them")
		for _, id := range ids {
			c.confirmed(tp, id)
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(c.unconfirmed.topics)) {
		f := c.unconfirmed.topics[topic]
		if f.until.After(now) {
			more = true
			continue
		}
		c.repeats.Log(c.log.WithField("topic", topic).WithField("brokers", slices.Sorted(maps.Keys(f.brokers))), logrus.WarnLevel, "brokers have not confirmed that the topic is gone; it is deleted without them")
		delete(c.unconfirmed.topics, topic)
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
