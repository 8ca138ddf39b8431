package brokers_test

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// A reassignment has Kafka's two phases (spec/controller.md §7.9): the partition has the old and the new replicas until
// the new ones are in the ISR, and then the others are deleted.

// startReassignments has its own timer, so that the other faults do not become rarer.
func (r *seededRun) startReassignments() {
	r.repeat(2*time.Second, 15*time.Second, func() {
		if r.faulty {
			topic := seededPick(r, r.controller.topics...)
			r.controller.reassign(seededPick(r, topic.partitions...), r.pickReplicas(1, 2, 2, 2, 3, 3))
		}
	})
}

// pickReplicas returns as many brokers as one of counts says.
func (r *seededRun) pickReplicas(counts ...int) (replicas []kafka.BrokerID) {
	for _, i := range r.random.Perm(len(seededReplicas))[:seededPick(r, counts...)] {
		replicas = append(replicas, seededReplicas[i])
	}
	return replicas
}

func (c *seededController) replicas(tp kafka.TopicPartition) []kafka.BrokerID {
	return c.assignments[tp].Replicas
}

// reassign begins a reassignment, or replaces the one in progress.
func (c *seededController) reassign(tp kafka.TopicPartition, target []kafka.BrokerID) {
	if c.topic(tp).deleting {
		return
	}
	c.r.transcript.add("reassign", tp.String(), target)
	old := c.assignments[tp]
	added, removing := kafka.Without(target, old.Replicas), kafka.Without(old.Replicas, target)
	c.assignments[tp] = kafka.ReplicaAssignment{
		Replicas: slices.Concat(target, removing),
		Adding:   kafka.Without(target, old.Original()),
		Removing: removing,
	}
	l := c.read(tp)
	c.beginEpoch(tp, l.Leader, l.ISR)
	c.sendMetadata()
	c.sendLeaderAndISR(old.Replicas, false, tp)
	c.sendLeaderAndISR(added, true, tp)
}

// completeReassignments ends those whose target is in the ISR. As in Kafka, a removed leader is not made a follower.
func (c *seededController) completeReassignments() {
	for _, tp := range c.partitions() {
		a := c.assignments[tp]
		if !a.Reassigning() {
			continue
		}
		l, target := c.read(tp), kafka.Without(a.Replicas, a.Removing)
		if len(kafka.Without(target, c.usable(tp, l.ISR))) > 0 {
			continue
		}
		leaderLeaves := !slices.Contains(target, l.Leader)
		if leaderLeaves {
			l.Leader = target[0]
		}
		c.assignments[tp] = kafka.ReplicaAssignment{Replicas: target}
		c.beginEpoch(tp, l.Leader, kafka.Without(l.ISR, a.Removing))
		c.publish(tp)
		for _, id := range a.Removing {
			c.deleteReplica(id, tp)
		}
		c.r.meet(seededAddedReplica, len(a.Adding) > 0 && c.r.storage != seededNoRecords)
		c.r.meet(seededRemovedLeader, leaderLeaves)
		c.r.meet(seededRemovedFollower, !leaderLeaves && len(a.Removing) > 0)
		c.r.meet(seededReassignedLate, c.r.recovering)
	}
}

// deleteRemovedReplicas makes up for the deletions that a broker may have missed. Kafka would leave stray logs,
// which a later topic of that name could not use.
func (c *seededController) deleteRemovedReplicas(id kafka.BrokerID) {
	for _, tp := range c.partitions() {
		if !slices.Contains(c.replicas(tp), id) {
			c.deleteReplica(id, tp)
		}
	}
}

func (c *seededController) deleteReplica(id kafka.BrokerID, tp kafka.TopicPartition) {
	epoch := c.read(tp).LeaderEpoch
	c.sendStopReplica(id, false, epoch, tp)
	c.sendStopReplica(id, true, epoch, tp)
}

// checkProposal checks the first half of rule 7.
func (s *seededRules) checkProposal(tp kafka.TopicPartition, l *seededLeadership) {
	if len(kafka.Without(l.proposed, l.replicas)) > 0 {
		s.r.violate("rule 7", "broker %d proposes the ISR %v for %s, whose replicas are %v", s.id, l.proposed, tp, l.replicas)
	}
}

// checkHosted checks the second half of rule 7.
func (r *seededRun) checkHosted() {
	for _, b := range r.brokers {
		var hosted, assigned []kafka.TopicPartition
		for _, p := range b.Snapshot().Partitions {
			hosted = append(hosted, p.Partition)
		}
		for _, tp := range r.controller.partitions() {
			if slices.Contains(r.controller.replicas(tp), b.ID()) {
				assigned = append(assigned, tp)
			}
		}
		if !slices.Equal(hosted, assigned) {
			r.violate("rule 7", "broker %d hosts %v, but is assigned %v", b.ID(), hosted, assigned)
		}
	}
}
