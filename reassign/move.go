package reassign

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Move is a partition and the assignment that it is to get in phase U.
type Move struct {
	Partition *statemachine.Partition
	Want      kafka.ReplicaAssignment
}

// FromZnode checks an entry of /admin/reassign_partitions (spec/controller.md §7.9, §7.10). It returns the zero Move
// and no refusal if the entry is to be ignored, and both a Move and a refusal if only Kafka would accept it.
func FromZnode(c *statemachine.Context, policy Policy, tp kafka.TopicPartition, target []kafka.BrokerID) (Move, *Refusal) {
	if r := CheckTarget(target); r != nil {
		return Move{}, r
	}
	p, r := movable(c, tp)
	if r != nil {
		return Move{}, r
	}
	if policy == TwelveSteps {
		if c.Moving(tp) {
			return Move{}, nil // a running move is not replaced in the old flow
		}
		// A replica outside the ISR may have been added by a controller that died before it notified the
		// leader. The entry is carried out then, which raises the leader epoch.
		allInSync := len(kafka.Without(target, p.ISR)) == 0
		if slices.Equal(p.Assignment.Replicas, target) && !p.Assignment.Reassigning() && allInSync {
			return Move{}, refuse(kafka.InvalidRequest, "the partition has exactly these replicas already")
		}
	}
	return moveTo(c, p, target)
}

// FromRequest checks a row of AlterPartitionReassignments in Kafka's order: the replicas, then the partition
// (spec/controller.md §7.9, C-090). It returns both a Move and a refusal if only Kafka would accept the row.
func FromRequest(c *statemachine.Context, tp kafka.TopicPartition, target []kafka.BrokerID, cancel bool) (Move, *Refusal) {
	var current kafka.ReplicaAssignment
	if known := c.Partition(tp); known != nil {
		current = known.Assignment
	}
	if cancel {
		if !current.Reassigning() {
			return Move{}, refuse(kafka.NoReassignmentInProgress, "no reassignment of this partition is in progress")
		}
		target = current.Original()
	} else {
		if r := CheckTarget(target); r != nil {
			return Move{}, r
		}
		if r := CheckLive(c, current, target); r != nil {
			return Move{}, r
		}
	}
	p, r := movable(c, tp)
	if r != nil {
		return Move{}, r
	}
	return moveTo(c, p, target)
}

func moveTo(c *statemachine.Context, p *statemachine.Partition, target []kafka.BrokerID) (Move, *Refusal) {
	want := p.Assignment.ReassignTo(target)
	return Move{p, want}, CheckLeader(c, p, want)
}

// movable returns the partition, or why it cannot be reassigned now.
func movable(c *statemachine.Context, tp kafka.TopicPartition) (*statemachine.Partition, *Refusal) {
	p := c.Partition(tp)
	switch {
	case c.Queued(tp.Topic):
		return nil, refuse(kafka.UnknownTopicOrPartition, "the topic is being deleted")
	case p == nil || len(p.Assignment.Replicas) == 0:
		return nil, refuse(kafka.UnknownTopicOrPartition, "there is no such partition")
	case p.Topic.Damaged:
		return nil, refuse(kafka.UnknownServerError, "the topic znode is unreadable; repair it first")
	case !p.HasLeadership:
		return nil, refuse(kafka.UnknownServerError, "the partition has no readable state, so it never had a leader or its state znode must be repaired first")
	}
	return p, nil
}

// Unneeded returns the replicas that an earlier move was adding and this one is not. Phase U removes them at once.
func (m Move) Unneeded() []kafka.BrokerID {
	return kafka.Without(m.Partition.Assignment.Replicas, m.Want.Replicas)
}

// Abandon adds replicas to an assignment as both adding and removing. Any controller, including Kafka's, then
// derives the right original and target replicas from the znode, and deletes these at the end.
func Abandon(a kafka.ReplicaAssignment, ids []kafka.BrokerID) kafka.ReplicaAssignment {
	if ids = kafka.Without(ids, a.Replicas); len(ids) == 0 {
		return a
	}
	return kafka.ReplicaAssignment{Replicas: slices.Concat(a.Replicas, ids), Adding: slices.Concat(a.Adding, ids), Removing: slices.Concat(a.Removing, ids)}
}

// Resume returns the assignment with which a stored move continues: without abandoned replicas, unless no other
// replica is in sync.
func Resume(c *statemachine.Context, p *statemachine.Partition) kafka.ReplicaAssignment {
	a := p.Assignment
	kept := kafka.Without(a.Adding, a.Removing)
	if len(kept) == len(a.Adding) {
		return a
	}
	givenUp := kafka.Without(a.Adding, kept)
	want := kafka.ReplicaAssignment{Replicas: kafka.Without(a.Replicas, givenUp), Adding: kept, Removing: kafka.Without(a.Removing, givenUp)}
	if CheckLeader(c, p, want) != nil {
		return a
	}
	return want
}

// Ready reports whether a move to a can begin phase B, given the state znode. Besides MayEnd, it asks that no new
// replica has its place in the ISR from an earlier replica that was deleted.
func Ready(c *statemachine.Context, p *statemachine.Partition, a kafka.ReplicaAssignment, zk statemachine.ZKState) bool {
	if !a.Reassigning() {
		return true
	}
	return zk.Err == nil && !slices.ContainsFunc(a.Adding, p.Stale) && MayEnd(c, p, a, zk.Leadership)
}

// KeepsLeader reports whether the leader stays in phase B, because it is online and part of the target.
func KeepsLeader(c *statemachine.Context, p *statemachine.Partition) bool {
	inTarget := slices.Contains(p.Assignment.Replicas, p.Leader) && !slices.Contains(p.Assignment.Removing, p.Leader)
	return inTarget && c.Online(p, p.Leader)
}
