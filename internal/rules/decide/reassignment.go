package decide

import (
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// DeletionNotes has a znode for each topic of which brokers have yet to delete replicas that a reassignment removed.
// It exists only while there is one. Below /admin, Kafka's security migration tool sets its ACL too.
const DeletionNotes = zkpaths.Admin + "/zkcontroller_delete_replicas"

// Move is a partition and its desired assignment.
type Move struct {
	*statemachine.Partition
	Want kafka.ReplicaAssignment
}

// ErrTopicUnreadable means that a topic's znode cannot be decoded, so it must not be overwritten.
var ErrTopicUnreadable = errors.New("the topic znode is unreadable; repair it first")

// ZnodeMove checks an entry of the admin znode (spec/controller.md §7.9, §7.10). It returns the zero Move and no
// refusal if the entry is to be ignored, and both a Move and a refusal if only Kafka would accept it.
func ZnodeMove(c *statemachine.Context, policy reassign.Policy, e zkpaths.Reassignment) (Move, *reassign.Refusal) {
	if r := reassign.CheckTarget(e.Replicas); r != nil {
		return Move{}, r
	}
	p, r := movable(c, e.Partition)
	if r != nil {
		return Move{}, r
	}
	if policy == reassign.TwelveSteps {
		if c.Moving(e.Partition) {
			return Move{}, nil // a running move is not replaced in the old flow
		}
		// A replica outside the ISR may have been added by a controller that died before it notified the
		// leader. The entry is carried out then, which raises the leader epoch.
		if slices.Equal(p.Assignment.Replicas, e.Replicas) && !p.Assignment.Reassigning() && len(kafka.Without(e.Replicas, p.ISR)) == 0 {
			return Move{}, &reassign.Refusal{Code: kafka.InvalidRequest, Reason: "the partition has exactly these replicas already"}
		}
	}
	want := p.Assignment.ReassignTo(e.Replicas)
	return Move{p, want}, reassign.CheckLeader(c, p, want)
}

// RequestedMove checks a row of a request in Kafka's order: the replicas, then the partition
// (spec/controller.md §7.9, C-090). It returns both a Move and a refusal if only Kafka would accept the row.
func RequestedMove(c *statemachine.Context, row events.ReassignmentRow) (Move, *reassign.Refusal) {
	var current kafka.ReplicaAssignment
	known := c.Partition(row.Partition)
	if known != nil {
		current = known.Assignment
	}
	if !row.Cancel {
		if r := reassign.CheckTarget(row.Target); r != nil {
			return Move{}, r
		}
		if r := reassign.CheckLive(c, current, row.Target); r != nil {
			return Move{}, r
		}
	} else if !current.Reassigning() {
		return Move{}, &reassign.Refusal{Code: kafka.NoReassignmentInProgress, Reason: "no reassignment of this partition is in progress"}
	}
	p, r := movable(c, row.Partition)
	if r != nil {
		return Move{}, r
	}
	target := row.Target
	if row.Cancel {
		target = current.Original()
	}
	want := current.ReassignTo(target)
	return Move{p, want}, reassign.CheckLeader(c, p, want)
}

// movable returns the partition, or why it cannot be reassigned now.
func movable(c *statemachine.Context, tp kafka.TopicPartition) (*statemachine.Partition, *reassign.Refusal) {
	p := c.Partition(tp)
	switch {
	case c.Queued(tp.Topic):
		return nil, &reassign.Refusal{Code: kafka.UnknownTopicOrPartition, Reason: "the topic is being deleted"}
	case p == nil || len(p.Assignment.Replicas) == 0:
		return nil, &reassign.Refusal{Code: kafka.UnknownTopicOrPartition, Reason: "there is no such partition"}
	case p.Topic.Damaged:
		return nil, &reassign.Refusal{Code: kafka.UnknownServerError, Reason: ErrTopicUnreadable.Error()}
	case !p.HasLeadership:
		return nil, &reassign.Refusal{Code: kafka.UnknownServerError, Reason: "the partition has no readable state, so it never had a leader or its state znode must be repaired first"}
	}
	return p, nil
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
	if reassign.CheckLeader(c, p, want) != nil {
		return a
	}
	return want
}

// WhyNotResumable returns why a stored move cannot continue, or "".
func WhyNotResumable(p *statemachine.Partition) string {
	if why := health.Contradiction(p.Assignment); why != "" {
		return why
	}
	if !p.HasLeadership {
		return "the partition has no readable state"
	}
	return ""
}
