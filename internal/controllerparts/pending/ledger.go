package pending

import (
	"maps"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Ledger lists what remains to be done after a reassignment has removed replicas in memory (step B4 of package
// reassign): the writes of the topic znodes and of the admin znode, and the deletion of those replicas. Kafka does all
// that in the same event. Here it waits for the old leader's answer (see [Demotions]), and is retried if a write fails.
//
// A replica is deleted only after the topic znode has dropped it. Otherwise the next controller would have it
// created again, empty, and an unclean election could choose it (DESIGN.md#reassignments). Until then it is in one of
// two states:
//
//	leaving   It is stopped and out of the ISR, but every write of the topic znode still lists it.
//	released  It is still leaving, but waits for no old leader any more, so the next write drops it.
//
// After that write, the Ledger forgets the replica and returns its deletion. Two other words are not states of a replica:
//
//   - A partition is pending while its topic znode has yet to be written. Its leaving replicas are released together.
//   - A note stores deletions in ZooKeeper, so that the next controller can repeat them. It is written before the
//     release. [Owed] keeps it until the brokers have answered.
type Ledger struct {
	LedgerDeps

	Owed   *Owed // the notes
	topics map[string]map[int32]*pendingPartition
	done   map[kafka.TopicPartition][]kafka.BrokerID // the targets of completed moves, for B7
}

// LedgerDeps is all that the Ledger can reach.
type LedgerDeps struct {
	Settings  *settings.Settings
	State     *statemachine.Context
	Demotions *Demotions
	Damage    *problem.Damage

	explain.Reporters
}

// NewLedger returns the Ledger of a term.
func NewLedger(d LedgerDeps) *Ledger {
	l := &Ledger{
		LedgerDeps: d,
		topics:     map[string]map[int32]*pendingPartition{},
		done:       map[kafka.TopicPartition][]kafka.BrokerID{},
	}
	l.Owed = newOwed(owedConfig{State: d.State, Leaving: l.isLeaving, Problems: d.Problems, Damage: d.Damage})
	return l
}

// pendingPartition is a partition whose assignment in the topic znode is out of date.
type pendingPartition struct {
	leaving  map[kafka.BrokerID]leavingReplica
	ended    kafka.ReplicaAssignment // the move that has ended in memory, if any
	released bool                    // the next write drops the leaving replicas
	noted    bool                    // PlanRelease has asked for their notes
}

// leavingReplica has what is needed to release a replica and to delete it.
type leavingReplica struct {
	leaderEpoch int32 // for the request that deletes it
	brokerEpoch int64 // when it was stopped, or 0 if the broker was down
	after       DemotionRequest
}

// markPending makes a partition pending, unless it is already.
func (l *Ledger) markPending(tp kafka.TopicPartition) *pendingPartition {
	if l.topics[tp.Topic] == nil {
		l.topics[tp.Topic] = map[int32]*pendingPartition{}
	}
	if l.pending(tp) == nil {
		l.topics[tp.Topic][tp.Partition] = &pendingPartition{leaving: map[kafka.BrokerID]leavingReplica{}}
	}
	return l.pending(tp)
}

func (l *Ledger) pending(tp kafka.TopicPartition) *pendingPartition {
	return l.topics[tp.Topic][tp.Partition]
}

// IsPending reports whether the topic znode has yet to be written for a partition.
func (l *Ledger) IsPending(tp kafka.TopicPartition) bool { return l.pending(tp) != nil }

// isLeaving reports whether a replica is leaving, released or not.
func (l *Ledger) isLeaving(r kafka.PartitionReplica) (ok bool) {
	if pp := l.pending(r.TopicPartition); pp != nil {
		_, ok = pp.leaving[r.Broker]
	}
	return ok
}

// Completed reports whether an entry of the admin znode is complete except for its final writes.
func (l *Ledger) Completed(e zkpaths.Reassignment) bool {
	target, ok := l.done[e.Partition]
	return ok && slices.Equal(target, e.Replicas)
}

// AnyPending reports whether some partition is pending.
func (l *Ledger) AnyPending() bool { return len(l.topics) > 0 }

// MarkPartitionsPending makes the partitions of rs pending.
func (l *Ledger) MarkPartitionsPending(rs []statemachine.Replica) {
	for _, r := range rs {
		l.markPending(r.TopicPartition)
	}
}

// MarkLeaving records that B4 has stopped a replica. Its partition is then pending, and must be released anew.
func (l *Ledger) MarkLeaving(r statemachine.Replica) {
	pp := l.markPending(r.TopicPartition)
	b, _ := l.State.Broker(r.Broker)
	pp.leaving[r.Broker] = leavingReplica{
		leaderEpoch: l.State.StopEntry(r.Partition, true).LeaderEpoch,
		brokerEpoch: b.Epoch,
		after:       l.Demotions.Last(r.Broker),
	}
	pp.released, pp.noted = false, false
}

// MoveEnded records that memory has only the target of p's move, whose assignment was before.
func (l *Ledger) MoveEnded(p *statemachine.Partition, before kafka.ReplicaAssignment) {
	pp := l.markPending(p.TopicPartition)
	if before.Reassigning() {
		pp.ended = before
	}
	l.done[p.TopicPartition] = p.Assignment.Replicas
}

// Supersede drops what remains of a partition's earlier moves and contradicts the assignment that it has just got.
func (l *Ledger) Supersede(p *statemachine.Partition) {
	for _, id := range p.Assignment.Replicas {
		l.Owed.Forget(kafka.PartitionReplica{TopicPartition: p.TopicPartition, Broker: id})
	}
	if pp := l.pending(p.TopicPartition); pp != nil {
		maps.DeleteFunc(pp.leaving, func(id kafka.BrokerID, _ leavingReplica) bool { return slices.Contains(p.Assignment.Replicas, id) })
		pp.ended = kafka.ReplicaAssignment{}
		delete(l.done, p.TopicPartition)
	}
}

// WithLeavingReplicas returns what the topic znode must hold for a partition with the assignment a. Every write of the
// znode keeps the replicas that are not released, in a form from which any controller finishes their removal.
func (l *Ledger) WithLeavingReplicas(tp kafka.TopicPartition, a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	pp := l.pending(tp)
	if pp == nil || pp.released || len(pp.leaving) == 0 {
		return a
	}
	if !a.Reassigning() && pp.ended.Reassigning() && slices.Equal(a.Replicas, pp.ended.Target()) {
		a = pp.ended
	}
	return reassignment.Abandon(a, slices.Sorted(maps.Keys(pp.leaving)))
}

// EndingMoves returns the moves that have ended in memory, but not in their topic znodes.
func (l *Ledger) EndingMoves() map[kafka.TopicPartition]kafka.ReplicaAssignment {
	moves := map[kafka.TopicPartition]kafka.ReplicaAssignment{}
	for topic, partitions := range l.topics {
		for n, pp := range partitions {
			if !pp.released && pp.ended.Reassigning() {
				moves[kafka.TopicPartition{Topic: topic, Partition: n}] = pp.ended
			}
		}
	}
	return moves
}

// takeDeletions forgets the chosen pending partitions of a topic. It returns those of their leaving replicas that
// may be deleted.
func (l *Ledger) takeDeletions(topic string, chosen func(*pendingPartition) bool) (deletions []Deletion) {
	partitions := l.topics[topic]
	for _, n := range slices.Sorted(maps.Keys(partitions)) {
		pp := partitions[n]
		if !chosen(pp) {
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(pp.leaving)) {
			due := pp.deletion(kafka.TopicPartition{Topic: topic, Partition: n}, id)
			if l.Owed.MayDelete(due.PartitionReplica, pp.leaving[id].brokerEpoch) {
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

func (pp *pendingPartition) deletion(tp kafka.TopicPartition, id kafka.BrokerID) Deletion {
	return Deletion{PartitionReplica: kafka.PartitionReplica{TopicPartition: tp, Broker: id}, LeaderEpoch: pp.leaving[id].leaderEpoch}
}

// TakeAllDeletions is takeDeletions for a topic whose own deletion starts, so that nothing needs to wait.
func (l *Ledger) TakeAllDeletions(topic string) []Deletion {
	return l.takeDeletions(topic, func(*pendingPartition) bool { return true })
}

// ForgetTopic drops the pending work of a topic that is gone.
func (l *Ledger) ForgetTopic(topic string) {
	delete(l.topics, topic)
	l.Owed.ForgetTopic(topic)
}

// Empty reports whether nothing remains to be written.
func (l *Ledger) Empty() bool { return len(l.topics) == 0 && len(l.done) == 0 }

// Release has the partitions whose topic znodes may drop their leaving replicas.
type Release struct {
	Topics []*statemachine.Topic // all that have released partitions, sorted
	ToNote []Deletion            // their notes must be written before Commit
	ready  []*pendingPartition
}

// Commit releases the partitions.
func (r Release) Commit() {
	for _, pp := range r.ready {
		pp.released = true
	}
}

// PlanRelease finds the partitions that wait for no old leader.
func (l *Ledger) PlanRelease(now time.Time) Release {
	var topics []*statemachine.Topic
	var ready []*pendingPartition
	var toNote []Deletion
	for _, name := range slices.Sorted(maps.Keys(l.topics)) {
		t := l.State.Topic(name)
		if t == nil || t.Damaged {
			continue
		}
		anyReleased := false
		for _, n := range slices.Sorted(maps.Keys(l.topics[name])) { // the log must not depend on a map's order
			pp := l.topics[name][n]
			if pp.released {
				anyReleased = true
				continue
			}
			waits := l.awaitsOldLeader(pp, now)
			if !waits {
				ready, anyReleased = append(ready, pp), true
			}
			// Before 2.4, a request that is withdrawn during the wait would leave a successor no other trace of the move.
			noteAhead := !pp.noted && l.Settings.Policy() == reassignment.TwelveSteps
			if !waits || noteAhead {
				pp.noted = true
				toNote = l.appendToNote(toNote, kafka.TopicPartition{Topic: name, Partition: n}, pp)
			}
		}
		if anyReleased {
			topics = append(topics, t)
		}
	}
	return Release{Topics: topics, ToNote: toNote, ready: ready}
}

// awaitsOldLeader asks about every replica, so that the waits for several brokers run at the same time.
func (l *Ledger) awaitsOldLeader(pp *pendingPartition, now time.Time) (waits bool) {
	for _, id := range slices.Sorted(maps.Keys(pp.leaving)) {
		waits = l.Demotions.Awaits(id, pp.leaving[id].after, now) || waits
	}
	return waits
}

// appendToNote appends the deletions of a partition that a successor could repeat.
func (l *Ledger) appendToNote(toNote []Deletion, tp kafka.TopicPartition, pp *pendingPartition) []Deletion {
	for id, replica := range pp.leaving {
		if deletion := pp.deletion(tp, id); l.Owed.WorthNoting(deletion, replica.brokerEpoch) {
			toNote = append(toNote, deletion)
		}
	}
	return toNote
}

// TopicWritten records that B6 has succeeded for the released partitions of a topic, and returns their deletions.
func (l *Ledger) TopicWritten(topic string) []Deletion {
	for _, n := range slices.Sorted(maps.Keys(l.topics[topic])) {
		tp := kafka.TopicPartition{Topic: topic, Partition: n}
		if target, ok := l.done[tp]; ok && l.pending(tp).released {
			l.Repeats.Log(l.Log.WithFields(problem.Fields(tp)).WithField("replicas", target), logrus.InfoLevel, "reassignment completed")
		}
	}
	return l.takeDeletions(topic, func(pp *pendingPartition) bool { return pp.released })
}

// WrittenTargets returns the completed moves that the topic znodes show, and whose entries may leave the admin znode.
func (l *Ledger) WrittenTargets() map[kafka.TopicPartition][]kafka.BrokerID {
	written := map[kafka.TopicPartition][]kafka.BrokerID{}
	for tp, target := range l.done {
		if !l.IsPending(tp) {
			written[tp] = target
		}
	}
	return written
}

// EntriesRemoved records that B7 is done for a result of WrittenTargets.
func (l *Ledger) EntriesRemoved(written map[kafka.TopicPartition][]kafka.BrokerID) {
	for tp := range written {
		delete(l.done, tp)
	}
}
