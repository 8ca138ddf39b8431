package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// owedDeletions has the replicas that reassignments have removed, until their brokers confirm the deletion. They
// are also noted in ZooKeeper (reassignment_notes.go), so the request is sent again after a failover, and whenever
// the broker registers (adr/0011).
//
// A replica that is kept costs disk space, while one that is deleted by mistake may be the last copy. So every doubt
// drops the deletion.
type owedDeletions struct {
	notes     map[string]*deletionNote // by topic
	loaded    bool                     // the notes in ZooKeeper have been read in this term
	hasDir    bool                     // their parent znode exists
	outdated  map[string]bool          // topics whose note in ZooKeeper differs from memory
	unchecked map[string]bool          // topics that may have a deletion to send
}

// deletionNote has the deletions that are owed for one topic.
type deletionNote struct {
	czxid    int64 // of the topic znode
	id       kafka.TopicID
	noted    time.Time // of the last addition
	stored   bool      // its znode exists
	replicas map[kafka.PartitionReplica]*owedDeletion
}

type owedDeletion struct {
	// leaderEpoch is the partition's when the replica left. A broker that has hosted it since then refuses the request.
	leaderEpoch int32
	listed      bool  // the topic znode has not dropped the replica yet
	sentTo      int64 // the broker epoch of the last request, or 0
	failed      bool  // that request was answered with an error
}

func newOwedDeletions() owedDeletions {
	return owedDeletions{notes: map[string]*deletionNote{}, outdated: map[string]bool{}, unchecked: map[string]bool{}}
}

func (o *owedDeletions) get(r kafka.PartitionReplica) *owedDeletion {
	if n := o.notes[r.Topic]; n != nil {
		return n.replicas[r]
	}
	return nil
}

func (o *owedDeletions) forget(r kafka.PartitionReplica) {
	if o.get(r) != nil {
		delete(o.notes[r.Topic].replicas, r)
		o.outdated[r.Topic] = true
	}
}

func (o *owedDeletions) forgetTopic(topic string) {
	if n := o.notes[topic]; n != nil {
		clear(n.replicas)
		o.outdated[topic] = true
	}
}

// recheck makes settleDeletions look for deletions of a topic that can be sent.
func (o *owedDeletions) recheck(topic string) {
	if o.notes[topic] != nil {
		o.unchecked[topic] = true
	}
}

func (o *owedDeletions) recheckAll() {
	for topic := range o.notes {
		o.recheck(topic)
	}
}

// deleteRemoved has a broker delete a replica that the topic znode does not list, or leaves that for later.
func (c *Controller) deleteRemoved(r kafka.PartitionReplica, leaderEpoch int32) {
	p, owed := c.state.Partition(r.TopicPartition), c.owed.get(r)
	if p == nil || slices.Contains(p.Assignment.Replicas, r.Broker) {
		c.owed.forget(r)
		return
	}
	b, registered := c.state.Broker(r.Broker)
	if owed != nil {
		owed.listed = false
		if !registered || !c.canSpare(p, r.Broker) {
			c.owed.recheck(r.Topic)
			return
		}
		owed.sentTo, owed.failed = b.Epoch, false
	}
	if registered {
		c.outbox.Stop(r.Broker, control.StopPartition{TopicPartition: r.TopicPartition, LeaderEpoch: leaderEpoch, Delete: true})
	}
}

// canSpare reports whether another broker serves a partition, or nobody needs it any more.
func (c *Controller) canSpare(p *statemachine.Partition, id kafka.BrokerID) bool {
	return c.state.Queued(p.TopicPartition.Topic) || p.HasLeadership && p.Leader != id && c.state.OnlineOrShutting(p, p.Leader)
}

// settleDeletions follows every event. It sends the deletions that have become possible, and updates the notes.
func (c *Controller) settleDeletions(ctx context.Context) error {
	if len(c.owed.unchecked)+len(c.owed.outdated) == 0 {
		return nil
	}
	if err := c.resendDeletions(ctx); err != nil {
		return err
	}
	var topics []string
	for _, topic := range slices.Sorted(maps.Keys(c.owed.outdated)) {
		if !c.answersPending(topic) { // or each answer would cost a write
			topics = append(topics, topic)
		}
	}
	return c.writeNotes(ctx, topics)
}

// answersPending reports whether a registered broker has yet to answer a deletion of a topic's replicas.
func (c *Controller) answersPending(topic string) bool {
	for r, owed := range c.owed.notes[topic].replicas {
		if b, ok := c.state.Broker(r.Broker); ok && owed.sentTo == b.Epoch && !owed.failed {
			return true
		}
	}
	return false
}

// resendDeletions sends the deletions that could not be sent when they were decided, or were not answered.
func (c *Controller) resendDeletions(ctx context.Context) error {
	var topics []string
	due := map[string][]kafka.PartitionReplica{}
	for _, topic := range slices.Sorted(maps.Keys(c.owed.unchecked)) {
		if rs := c.dueDeletions(topic); len(rs) > 0 {
			topics, due[topic] = append(topics, topic), rs
		}
	}
	// Memory ignores assignments that were edited by hand, and may be that of a deposed controller. The fenced
	// check shows that what was read is current, and that the role is ours.
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, topics, zkpaths.TopicPath, false))
	if err != nil {
		return err
	}
	checks := make([]zkpaths.Write, len(topics))
	for i, topic := range topics {
		checks[i] = zkpaths.Write{Op: zkpaths.Check, Path: zkpaths.TopicPath(topic), Version: nodes[i].Stat.Version}
	}
	out, err := c.write(ctx, checks)
	if err != nil {
		clear(c.owed.unchecked) // the term is over
		return err
	}
	for i, topic := range topics {
		if out[i].Code == zkpaths.BadVersion {
			c.owed.recheck(topic) // after the event that this change causes
		} else {
			c.resend(topic, due[topic], nodes[i], out[i].OK())
		}
	}
	c.outbox.FlushUnlessHeld()
	return nil
}

// dueDeletions returns the deletions of a topic that can be sent now. The topic stays unchecked while others wait
// for a leader.
func (c *Controller) dueDeletions(topic string) (due []kafka.PartitionReplica) {
	delete(c.owed.unchecked, topic)
	for r, owed := range c.owed.notes[topic].replicas {
		b, registered := c.state.Broker(r.Broker)
		switch p := c.state.Partition(r.TopicPartition); {
		case !registered || owed.listed || owed.sentTo == b.Epoch:
		case p == nil:
			c.owed.forget(r)
		case c.canSpare(p, r.Broker):
			due = append(due, r)
		default:
			c.owed.recheck(topic)
		}
	}
	return due
}

// resend sends those deletions that the topic's znode and the partitions' epochs still justify, and drops the others.
func (c *Controller) resend(topic string, due []kafka.PartitionReplica, n zkpaths.Node, current bool) {
	note := c.owed.notes[topic]
	stored, err := zkpaths.DecodeTopic(topic, n.Data)
	if !current || n.Code != zkpaths.OK || err != nil || !note.isFor(n.Stat.Czxid, stored.ID) || note.expired(c.wallClock()) {
		c.dropNote(topic)
		return
	}
	assigned := make(map[int32][]kafka.BrokerID, len(stored.Partitions))
	for _, p := range stored.Partitions {
		assigned[p.Partition] = p.Replicas
	}
	sent := map[kafka.BrokerID]bool{}
	for _, r := range due {
		p, epoch, ids := c.state.Partition(r.TopicPartition), note.replicas[r].leaderEpoch, assigned[r.Partition]
		if len(ids) == 0 || slices.Contains(ids, r.Broker) || p.LeaderEpoch < epoch {
			c.owed.forget(r)
			continue
		}
		c.deleteRemoved(r, epoch)
		sent[r.Broker] = true
	}
	if len(sent) > 0 {
		c.log.WithField("topic", topic).WithField("brokers", slices.Sorted(maps.Keys(sent))).Info("deleting replicas that an earlier reassignment has removed")
	}
}

// dropNote gives up the deletions of a topic.
func (c *Controller) dropNote(topic string) {
	c.log.WithField("topic", topic).WithField("remedy", "zkcontroller doctor --probe lists them as stray-replica").
		Warn("the note of replicas to delete is too old or does not fit the topic; brokers keep those replicas")
	c.owed.forgetTopic(topic)
}

// confirmDeletions records a broker's answer to the deletion of removed replicas.
func (c *Controller) confirmDeletions(e events.StopReplicaResponse) {
	refused := map[kafka.ErrorCode][]kafka.TopicPartition{}
	for _, s := range e.Request.Partitions {
		r := kafka.PartitionReplica{TopicPartition: s.TopicPartition, Broker: e.Broker}
		owed := c.owed.get(r)
		if !s.Delete || owed == nil || owed.leaderEpoch != s.LeaderEpoch || owed.sentTo == 0 {
			continue // also a late answer about a replica that was added and removed again since
		}
		code, answered := e.Errors[s.TopicPartition]
		if code != kafka.NoError {
			refused[code] = append(refused[code], s.TopicPartition)
		}
		if e.Error == kafka.NoError && answered && (code == kafka.NoError || code == kafka.FencedLeaderEpoch) {
			c.owed.forget(r)
		} else {
			owed.failed = true // until the broker registers again, as after the repair of a disk
		}
	}
	for _, code := range slices.Sorted(maps.Keys(refused)) {
		c.log.WithField("broker", e.Broker).WithField("error", code.String()).WithField("partitions", humanize.List(refused[code])).
			WithField("remedy", "zkcontroller doctor --probe lists what it keeps as stray-replica").Warn("broker did not delete replicas that a reassignment has removed")
	}
}

// warnOwedDeletions says at the end of a term which deletions are left to a successor that may not know of them.
func (c *Controller) warnOwedDeletions() {
	var rs []kafka.PartitionReplica
	for _, note := range c.owed.notes {
		for r, owed := range note.replicas {
			if !owed.listed {
				rs = append(rs, r)
			}
		}
	}
	if len(rs) == 0 {
		return
	}
	slices.SortFunc(rs, kafka.PartitionReplica.Compare)
	c.log.WithField("replicas", humanize.List(slicesx.Map(rs, kafka.PartitionReplica.String))).
		WithField("remedy", "none if zkcontroller leads next; Kafka's controller does not delete them, and zkcontroller doctor --probe then lists them as stray-replica").
		Warn("brokers have not confirmed the deletion of replicas that a reassignment has removed")
}
