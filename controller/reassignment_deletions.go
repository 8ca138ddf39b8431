package controller

import (
	"context"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// owedDeletions has the replicas that reassignments have removed, until their brokers answer the deletion. They are
// also noted in ZooKeeper (reassignment_notes.go), so that a successor can repeat the request (adr/0011).
//
// As in Kafka, a deletion is meant for the registration that the broker had when the reassignment ended. A broker that
// was down, or has been since, keeps its replica: nothing shows that another disk still has those records.
type owedDeletions struct {
	notes   map[string]*deletionNote // by topic
	emptied map[string]bool          // topics whose note may have to be removed
	loaded  bool                     // the notes in ZooKeeper have been read in this term
	hasDir  bool                     // their parent znode exists
	noDir   *zkpaths.Node            // the failover's read, if it showed that there are none
}

// deletionNote has the deletions that are owed for one topic.
type deletionNote struct {
	czxid    int64 // of the topic znode
	id       kafka.TopicID
	zxid     int64 // a registration with a higher czxid came after the reassignments
	stored   bool  // its znode exists
	replicas map[kafka.PartitionReplica]owedDeletion
}

// owedDeletion is the state of the partition that a replica has left.
type owedDeletion struct {
	leader      kafka.BrokerID
	leaderEpoch int32 // a broker that has hosted the partition since then refuses the request
}

const strayRemedy = "zkcontroller doctor --probe lists such a replica as stray-replica, and says whether it can be spared"

func newOwedDeletions() owedDeletions {
	return owedDeletions{notes: map[string]*deletionNote{}, emptied: map[string]bool{}}
}

func (o *owedDeletions) forget(r kafka.PartitionReplica) {
	if n := o.notes[r.Topic]; n != nil {
		delete(n.replicas, r)
		o.emptied[r.Topic] = true
	}
}

func (o *owedDeletions) forgetTopic(topic string) {
	if n := o.notes[topic]; n != nil {
		clear(n.replicas)
		o.emptied[topic] = true
	}
}

// registeredBy reports whether a broker is registered, and has been ever since a zxid.
func (c *Controller) registeredBy(id kafka.BrokerID, zxid int64) bool {
	b, ok := c.state.Broker(id)
	return ok && b.Epoch <= zxid
}

// deleteRemoved has a broker delete a replica that the topic znode does not list.
func (c *Controller) deleteRemoved(r kafka.PartitionReplica, leaderEpoch int32) {
	c.outbox.Stop(r.Broker, control.StopPartition{TopicPartition: r.TopicPartition, LeaderEpoch: leaderEpoch, Delete: true})
}

// keepRemoved gives up the deletion of a replica.
func (c *Controller) keepRemoved(r kafka.PartitionReplica, why string) {
	c.owed.forget(r)
	line := c.log.WithFields(problem.Fields(r.TopicPartition)).WithField("broker", r.Broker).WithField("reason", why).WithField("remedy", strayRemedy)
	c.repeats.Log(line, logrus.WarnLevel, "broker may keep a replica that a reassignment has removed")
}

// whyKeep returns what speaks against a noted deletion, or "". The remaining replicas had the records when it was
// noted. They still have them if none of their brokers has been down, and the leader is the same.
func (c *Controller) whyKeep(note *deletionNote, r kafka.PartitionReplica) string {
	p, then := c.state.Partition(r.TopicPartition), note.replicas[r]
	wasDown := func(id kafka.BrokerID) bool { return !c.registeredBy(id, note.zxid) }
	switch {
	case wasDown(r.Broker):
		return brokerWasDown
	case p == nil || !p.HasLeadership || p.LeaderEpoch < then.leaderEpoch:
		return "the partition's state is missing, or older than the note"
	case c.state.Queued(r.Topic):
		return "" // nobody needs the records
	case slices.ContainsFunc(p.Assignment.Replicas, wasDown):
		return "another broker of the partition has been down since"
	case p.Leader == kafka.NoLeader, p.Leader != then.leader && p.LeaderEpoch != then.leaderEpoch:
		return "the partition's leader has changed since"
	}
	return ""
}

const brokerWasDown = "the broker has been down"

// keepReplicasOn gives up the deletions that a broker had not answered when its registration ended.
func (c *Controller) keepReplicasOn(id kafka.BrokerID) {
	for _, r := range c.unansweredDeletions() {
		if r.Broker == id {
			c.keepRemoved(r, brokerWasDown)
		}
	}
}

// removeFinishedNotes follows every event. A note is not rewritten for each answer, since a deletion may be repeated.
func (c *Controller) removeFinishedNotes(ctx context.Context) error {
	if len(c.owed.emptied) == 0 {
		return nil
	}
	topics := slices.DeleteFunc(slices.Sorted(maps.Keys(c.owed.emptied)), func(topic string) bool { return len(c.owed.notes[topic].replicas) > 0 })
	clear(c.owed.emptied)
	return c.writeNotes(ctx, topics)
}

// unansweredDeletions returns the deletions that were sent and not answered, sorted.
func (c *Controller) unansweredDeletions() (rs []kafka.PartitionReplica) {
	for _, note := range c.owed.notes {
		for r := range note.replicas {
			if !c.dirty.leaving(r) {
				rs = append(rs, r)
			}
		}
	}
	slices.SortFunc(rs, kafka.PartitionReplica.Compare)
	return rs
}

// confirmDeletions records a broker's answer to the deletion of removed replicas.
func (c *Controller) confirmDeletions(e events.StopReplicaResponse) {
	refused := map[kafka.ErrorCode][]kafka.TopicPartition{}
	for _, s := range e.Request.Partitions {
		r, note := kafka.PartitionReplica{TopicPartition: s.TopicPartition, Broker: e.Broker}, c.owed.notes[s.Topic]
		if !s.Delete || note == nil {
			continue
		}
		if owed, ok := note.replicas[r]; !ok || owed.leaderEpoch != s.LeaderEpoch {
			continue // a late answer about a replica that was added and removed again since
		}
		code, answered := e.Errors[s.TopicPartition]
		if code != kafka.NoError {
			refused[code] = append(refused[code], s.TopicPartition)
		}
		if e.Error == kafka.NoError && answered { // otherwise the broker may know of a successor, which needs the note
			c.owed.forget(r)
		}
	}
	for _, code := range slices.Sorted(maps.Keys(refused)) {
		c.log.WithField("broker", e.Broker).WithField("error", code.String()).WithField("partitions", humanize.List(refused[code])).
			WithField("remedy", strayRemedy).Warn("broker did not delete replicas that a reassignment has removed")
	}
}

// warnOwedDeletions says at the end of a term which deletions are left to a successor that may not know of them.
func (c *Controller) warnOwedDeletions() {
	if rs := c.unansweredDeletions(); len(rs) > 0 {
		c.log.WithField("replicas", humanize.List(slicesx.Map(rs, kafka.PartitionReplica.String))).
			WithField("remedy", "zkcontroller repeats the request if it leads next, and Kafka's controller does not; "+strayRemedy).
			Warn("brokers have not confirmed the deletion of replicas that a reassignment has removed")
	}
}
