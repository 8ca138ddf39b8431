package decide

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// DiffBrokers compares a listing of /brokers/ids with the known brokers (spec/controller.md §7.3). unreadable has
// the czxids of the registrations that could not be decoded.
func DiffBrokers(c *statemachine.Context, listed []kafka.Broker, unreadable map[kafka.BrokerID]int64) (added, bounced, dead []kafka.Broker) {
	seen := map[kafka.BrokerID]bool{}
	for _, b := range listed {
		seen[b.ID] = true
		known, ok := c.Broker(b.ID)
		switch {
		case !ok:
			added = append(added, b)
		case b.Epoch > known.Epoch:
			bounced = append(bounced, b)
		}
	}
	for _, b := range c.Brokers() {
		// A known registration that only became unreadable is the same broker still.
		if czxid, ok := unreadable[b.ID]; ok && czxid <= b.Epoch {
			continue
		}
		if !seen[b.ID] {
			dead = append(dead, b)
		}
	}
	return added, bounced, dead
}

// ReplicaPlan lists the effects of moving replicas to a state.
type ReplicaPlan struct {
	Failures   []statemachine.Failure
	Done       []statemachine.Replica // change state without a write
	LeaveISR   []statemachine.Replica // change state once they are removed from the ISR
	Unassigned []statemachine.Replica // must be added to the assignment in memory
	Stop       []statemachine.Replica // receive a StopReplica
	Notify     []statemachine.Replica // receive a LeaderAndIsr with the cached leadership
	BrokerList bool                   // all brokers receive an UpdateMetadata, even without partitions
}

// PlanReplicas decides how rs, sorted by partition, reach a state (spec/controller.md §5.3).
func PlanReplicas(rs []statemachine.Replica, to statemachine.ReplicaState) ReplicaPlan {
	legal, failures := statemachine.LegalReplicas(rs, to)
	plan := ReplicaPlan{Failures: failures, Done: legal[:0]} // filtered in place
	if to == statemachine.OfflineReplica || to == statemachine.ReplicaDeletionStarted {
		plan.Stop = slices.Clone(legal)
	}
	for i, r := range legal {
		switch from := r.Replica(r.Broker); {
		case to == statemachine.NewReplica && r.HasLeadership && r.Leader == r.Broker:
			plan.Failures = append(plan.Failures, statemachine.Failure{Partition: r.TopicPartition, Broker: r.Broker,
				From: from.String(), To: to.String(), Err: fmt.Errorf("%w: it leads the partition already", statemachine.ErrStateChange)})
			continue
		case to == statemachine.NewReplica, to == statemachine.OnlineReplica && from != statemachine.NewReplica:
			if r.HasLeadership {
				plan.Notify = append(slices.Grow(plan.Notify, len(legal)-i), r) // allocates once
			}
		case to == statemachine.OnlineReplica && !slices.Contains(r.Assignment.Replicas, r.Broker):
			plan.Unassigned = append(plan.Unassigned, r)
		case to == statemachine.OfflineReplica && r.NeedsLeadership():
			plan.LeaveISR = append(plan.LeaveISR, r)
			continue
		case to == statemachine.OfflineReplica:
			plan.BrokerList = true
		}
		plan.Done = append(plan.Done, r)
	}
	return plan
}

// LeaveISR returns the cached state of a partition after rs, its sorted replicas, have gone offline in one write
// (spec/controller.md §5.4); ZKVersion stays. It returns false if that write is not needed or not allowed.
func LeaveISR(c *statemachine.Context, rs []statemachine.Replica) (next kafka.Leadership, ok bool) {
	p := rs[0].Partition
	if _, illegal := statemachine.LegalReplicas(rs, statemachine.OfflineReplica); len(illegal) > 0 || !p.HasLeadership || p.ControllerEpoch > c.Epoch {
		return next, false
	}
	next = p.Leadership
	for _, r := range rs {
		if slices.Contains(next.ISR, r.Broker) {
			next = c.WithoutMember(next, r.Broker)
		}
	}
	changed := next.LeaderEpoch != p.LeaderEpoch
	next.LeaderEpoch = p.LeaderEpoch + 1 // every write raises it by one
	return next, changed
}
