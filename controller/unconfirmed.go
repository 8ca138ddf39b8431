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

// unconfirmed is what brokers are told once and for all, and have not confirmed
// yet: to delete a replica that left its partition, and that a topic is gone.
//
// A controller that dies takes the requests it had queued along. What
// ZooKeeper still shows, the next controller says again; so the last trace of
// a move (B6, B7) and of a topic goes only when every registered broker that
// matters has answered. In the original those requests may be lost, and brokers
// keep replicas or metadata that nobody ever takes away. A broker that is
// registered but does not answer holds this up for confirmPatience at most.
type unconfirmed struct {
	deletes map[kafka.TopicPartition]map[kafka.BrokerID]int // StopReplica requests that delete and are on their way
	ends    map[kafka.TopicPartition]ending                 // written when deletes has no more of the partition
	topics  map[string]farewell
}

func newUnconfirmed() unconfirmed {
	return unconfirmed{map[kafka.TopicPartition]map[kafka.BrokerID]int{}, map[kafka.TopicPartition]ending{}, map[string]farewell{}}
}

// ending is the end of a move, put off.
type ending struct {
	target []kafka.BrokerID // takes this entry out of the admin znode; nil: none
	until  time.Time
}

// farewell has the brokers that may still believe in a topic.
type farewell struct {
	brokers map[kafka.BrokerID]bool
	until   time.Time
}

const confirmPatience = time.Second

// confirmTimeout is the timer event that ends the patience.
type confirmTimeout struct{}

func (confirmTimeout) Kind() events.Kind { return events.TopicDeletionKind }
func (confirmTimeout) Name() string      { return "ConfirmTimeout" }

// sent notes which replicas of living topics a broker is told to delete.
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

// leaving adds the replicas whose deletion is not confirmed to an assignment
// that is about to be written, as ones that are given up.
func (u *unconfirmed) leaving(tp kafka.TopicPartition, a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	if len(u.deletes[tp]) == 0 {
		return a
	}
	return decide.Abandon(a, slices.Sorted(maps.Keys(u.deletes[tp])))
}

// forgetTopic drops what is no longer waited for.
func (u *unconfirmed) forgetTopic(name string) {
	delete(u.topics, name)
	maps.DeleteFunc(u.deletes, func(tp kafka.TopicPartition, _ map[kafka.BrokerID]int) bool { return tp.Topic == name })
	maps.DeleteFunc(u.ends, func(tp kafka.TopicPartition, _ ending) bool { return tp.Topic == name })
}

// endMove lets the end of a move be written: now, or when the replicas it
// removed are confirmed to be deleted. target nil means that only the topic
// znode is out of date.
func (c *Controller) endMove(tp kafka.TopicPartition, target []kafka.BrokerID) {
	if len(c.unconfirmed.deletes[tp]) == 0 {
		c.dirty.add(tp, target)
		return
	}
	c.unconfirmed.ends[tp] = ending{target, c.patience()}
}

// keepEnd makes a later move of a partition outlive the end of an earlier one,
// which would take the new entry out of the admin znode.
func (c *Controller) keepEnd(tp kafka.TopicPartition) {
	if e, ok := c.unconfirmed.ends[tp]; ok {
		e.target = nil
		c.unconfirmed.ends[tp] = e
	}
}

// endPutOff tells whether an entry of the admin znode is carried out, up to
// the writes that end it.
func (c *Controller) endPutOff(e zkpaths.Reassignment) bool {
	return slices.Equal(c.unconfirmed.ends[e.Partition].target, e.Replicas) ||
		slices.ContainsFunc(c.dirty.done, func(d zkpaths.Reassignment) bool {
			return d.Partition == e.Partition && slices.Equal(d.Replicas, e.Replicas)
		})
}

// sayFarewell notes whom the end of topics has been told.
func (c *Controller) sayFarewell(ps []*statemachine.Partition) {
	brokers, until := c.state.BrokerIDs(), time.Time{}
	for _, p := range ps {
		name := p.TopicPartition.Topic
		if !p.HasLeadership || len(brokers) == 0 {
			continue // UpdateMetadata says nothing about it
		}
		if until.IsZero() {
			until = c.patience()
		}
		if f, ok := c.unconfirmed.topics[name]; ok && f.until.Equal(until) {
			continue
		}
		c.unconfirmed.topics[name] = farewell{brokers: setOf(brokers), until: until}
	}
}

// patience gives the time until which something is waited for.
func (c *Controller) patience() time.Time {
	c.schedule(confirmPatience, confirmTimeout{})
	return c.opts.Now().Add(confirmPatience)
}

// confirmDeletes takes note of the answer to a StopReplica that deletes,
// whatever it says: like the original we do not follow up failures.
func (c *Controller) confirmDeletes(e events.StopReplicaResponse) {
	for _, s := range e.Request.Partitions {
		if brokers := c.unconfirmed.deletes[s.TopicPartition]; s.Delete && brokers[e.Broker] > 0 {
			if brokers[e.Broker]--; brokers[e.Broker] == 0 {
				c.confirmed(s.TopicPartition, e.Broker)
			}
		}
	}
}

// confirmed: a broker has nothing more to delete of a partition.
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

// confirmFarewells takes note of the answer to an UpdateMetadata that told the
// end of topics; it reports whether some topic is now told to all.
func (c *Controller) confirmFarewells(e events.UpdateMetadataResponse) (all bool) {
	if e.Request == nil || len(c.unconfirmed.topics) == 0 {
		return false
	}
	last := ""
	for _, p := range e.Request.Partitions {
		if p.Leader == kafka.LeaderDuringDelete && p.Topic != last {
			last = p.Topic
			all = c.bidden(p.Topic, e.Broker) || all
		}
	}
	return all
}

// bidden: a broker knows that a topic is gone, or is gone itself.
func (c *Controller) bidden(topic string, id kafka.BrokerID) (all bool) {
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

// brokersUnheard: brokers that are no longer registered confirm nothing.
func (c *Controller) brokersUnheard(ids []kafka.BrokerID) (all bool) {
	for _, id := range ids {
		for tp, brokers := range c.unconfirmed.deletes {
			if brokers[id] > 0 {
				c.confirmed(tp, id)
			}
		}
		for topic := range c.unconfirmed.topics {
			all = c.bidden(topic, id) || all
		}
	}
	return all
}

// onConfirmTimeout goes on without the brokers that do not answer.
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
		c.patience()
	}
	if !all {
		return nil
	}
	return c.completeTold(ctx, deletion.Resume(c.state).Complete)
}
