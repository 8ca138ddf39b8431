package controller

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/controller/internal/zkreassign/demotion"
	"github.com/zkcontroller/zkcontroller/controller/internal/zkreassign/notes"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// lateWrites holds what remains to be done after replicas have left their partitions in memory (B4 in reassignment.go):
// the writes of the topic znodes and of the admin znode, and the deletion of those replicas. Kafka does all that in the
// same event. Here it waits for the old leader's answer (package demotion), and is retried if a write fails.
//
// A replica is deleted only after the topic znode has dropped it. Otherwise the next controller would have it
// created again, empty, and an unclean election could choose it (adr/0011).
//
//	latewrites.go        what is left to write
//	latewrites_flush.go  when it is written
//	latewrites_notes.go  the notes of deletions, for a successor
type lateWrites struct {
	c      *Controller
	topics map[string]map[int32]*dirtyPartition
	done   map[kafka.TopicPartition][]kafka.BrokerID // the targets of completed moves, for B7

	pause  time.Time // earliest retry after a failure
	queued bool      // a flushTopics is in the queue
	due    bool      // it is being handled

	noNotes *zkpaths.Node // the failover's read, if it showed that there are none
}

func newLateWrites(c *Controller) lateWrites {
	return lateWrites{c: c, topics: map[string]map[int32]*dirtyPartition{}, done: map[kafka.TopicPartition][]kafka.BrokerID{}}
}

// dirtyPartition is a partition whose assignment in the topic znode is out of date.
type dirtyPartition struct {
	left  map[kafka.BrokerID]leftReplica
	ended kafka.ReplicaAssignment // the move that has ended in memory, if any
	// released means that the znode may forget the replicas in left: none of them leads, and their deletion is noted.
	released bool
	noted    bool // their deletion was noted ahead of that
}

// leftReplica is a replica that has been stopped and has left the ISR.
type leftReplica struct {
	leaderEpoch int32 // for the request that deletes it
	brokerEpoch int64 // at that moment, or 0 if the broker was down
	after       demotion.Request
}

// mark notes that the topic znode must be written for a partition.
func (l *lateWrites) mark(tp kafka.TopicPartition) *dirtyPartition {
	if l.topics[tp.Topic] == nil {
		l.topics[tp.Topic] = map[int32]*dirtyPartition{}
	}
	if l.marked(tp) == nil {
		l.topics[tp.Topic][tp.Partition] = &dirtyPartition{left: map[kafka.BrokerID]leftReplica{}}
	}
	return l.marked(tp)
}

func (l *lateWrites) marked(tp kafka.TopicPartition) *dirtyPartition {
	return l.topics[tp.Topic][tp.Partition]
}

// behind reports whether the topic znode has yet to be written for a partition.
func (l *lateWrites) behind(tp kafka.TopicPartition) bool { return l.marked(tp) != nil }

// leaving reports whether a replica has left its partition in memory, but not in the topic znode.
func (l *lateWrites) leaving(r kafka.PartitionReplica) (ok bool) {
	if p := l.marked(r.TopicPartition); p != nil {
		_, ok = p.left[r.Broker]
	}
	return ok
}

// completed reports whether an entry of the admin znode is complete except for its final writes.
func (l *lateWrites) completed(e zkpaths.Reassignment) bool {
	target, ok := l.done[e.Partition]
	return ok && slices.Equal(target, e.Replicas)
}

// anyPending reports whether some topic znode has yet to be written.
func (l *lateWrites) anyPending() bool { return len(l.topics) > 0 }

// markPartitions notes that the topic znodes must be written for the partitions of rs.
func (l *lateWrites) markPartitions(rs []statemachine.Replica) {
	for _, r := range rs {
		l.mark(r.TopicPartition)
	}
}

// markLeft notes that a replica is to leave the topic znode, and to be deleted then.
func (l *lateWrites) markLeft(r statemachine.Replica) {
	c := l.c
	d := l.mark(r.TopicPartition)
	b, _ := c.state.Broker(r.Broker)
	left := leftReplica{leaderEpoch: c.state.StopEntry(r.Partition, true).LeaderEpoch, brokerEpoch: b.Epoch}
	if !c.rec.replaysRevision1() { // the event logs of that release have no wait for old leaders
		left.after = c.demotions.Last(r.Broker)
	}
	d.left[r.Broker] = left
	d.released, d.noted = c.rec.replaysRevision1(), false
}

// moveEnded notes that memory has only the target of p's move, whose assignment was before.
func (l *lateWrites) moveEnded(p *statemachine.Partition, before kafka.ReplicaAssignment) {
	d := l.mark(p.TopicPartition)
	if before.Reassigning() {
		d.ended = before
	}
	l.done[p.TopicPartition] = p.Assignment.Replicas
}

// supersede drops what remains of a partition's earlier moves and contradicts the assignment that it has just got.
func (l *lateWrites) supersede(p *statemachine.Partition) {
	for _, id := range p.Assignment.Replicas {
		l.c.owed.Forget(kafka.PartitionReplica{TopicPartition: p.TopicPartition, Broker: id})
	}
	if d := l.marked(p.TopicPartition); d != nil {
		maps.DeleteFunc(d.left, func(id kafka.BrokerID, _ leftReplica) bool { return slices.Contains(p.Assignment.Replicas, id) })
		d.ended = kafka.ReplicaAssignment{}
		delete(l.done, p.TopicPartition)
	}
}

// withLeftReplicas returns what the topic znode must hold for a partition with the assignment a. Every write of the
// znode keeps the replicas that are not released, in a form from which any controller finishes their removal.
func (l *lateWrites) withLeftReplicas(tp kafka.TopicPartition, a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	d := l.marked(tp)
	if d == nil || d.released || len(d.left) == 0 {
		return a
	}
	if !a.Reassigning() && d.ended.Reassigning() && slices.Equal(a.Replicas, d.ended.Target()) {
		a = d.ended
	}
	return reassign.Abandon(a, slices.Sorted(maps.Keys(d.left)))
}

// endingMoves returns the moves that have ended in memory, but not in their topic znodes.
func (l *lateWrites) endingMoves() map[kafka.TopicPartition]kafka.ReplicaAssignment {
	moves := map[kafka.TopicPartition]kafka.ReplicaAssignment{}
	for topic, partitions := range l.topics {
		for n, d := range partitions {
			if !d.released && d.ended.Reassigning() {
				moves[kafka.TopicPartition{Topic: topic, Partition: n}] = d.ended
			}
		}
	}
	return moves
}

// takeDeletions removes the marks of the chosen partitions of a topic. It returns the replicas that have left them and
// may be deleted.
func (l *lateWrites) takeDeletions(topic string, chosen func(*dirtyPartition) bool) (deletions []notes.Deletion) {
	partitions := l.topics[topic]
	for _, n := range slices.Sorted(maps.Keys(partitions)) {
		d := partitions[n]
		if !chosen(d) {
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(d.left)) {
			due := d.deletion(kafka.TopicPartition{Topic: topic, Partition: n}, id)
			if l.c.owed.MayDelete(due.PartitionReplica, d.left[id].brokerEpoch) {
				deletions = append(deletions, due)
			}
		}
		delete(partitions, n)
	}
	if len(partitions) == 0 {
		delete(l.topics, topic)
	}
	return deletions
}

func (d *dirtyPartition) deletion(tp kafka.TopicPartition, id kafka.BrokerID) notes.Deletion {
	return notes.Deletion{PartitionReplica: kafka.PartitionReplica{TopicPartition: tp, Broker: id}, LeaderEpoch: d.left[id].leaderEpoch}
}

// takeAllDeletions is takeDeletions for a topic whose own deletion starts, so that nothing needs to wait.
func (l *lateWrites) takeAllDeletions(topic string) []notes.Deletion {
	return l.takeDeletions(topic, func(*dirtyPartition) bool { return true })
}

func (l *lateWrites) forgetTopic(topic string) {
	delete(l.topics, topic)
	l.c.owed.ForgetTopic(topic)
}
