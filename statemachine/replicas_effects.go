package statemachine

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// replicaPlan lists the effects of moving replicas to a state.
type replicaPlan struct {
	Failures   []Failure
	Done       []Replica // change state without a write
	LeaveISR   []Replica // change state once they are removed from the ISR
	Unassigned []Replica // must be added to the assignment in memory
	Stop       []Replica // receive a StopReplica
	Notify     []Replica // receive a LeaderAndIsr with the cached leadership
	BrokerList bool      // all brokers receive an UpdateMetadata, even without partitions
}

// planReplicas decides how rs, sorted by partition, reach a state (spec/controller.md §5.3).
func planReplicas(rs []Replica, to ReplicaState) replicaPlan {
	legal, failures := legalReplicas(rs, to)
	plan := replicaPlan{Failures: failures, Done: legal[:0]} // filtered in place
	if to == OfflineReplica || to == ReplicaDeletionStarted {
		plan.Stop = slices.Clone(legal)
	}
	for i, r := range legal {
		switch from := r.Replica(r.Broker); {
		case to == NewReplica && r.HasLeadership && r.Leader == r.Broker:
			plan.Failures = append(plan.Failures, Failure{Partition: r.TopicPartition, Broker: r.Broker,
				From: from.String(), To: to.String(), Err: fmt.Errorf("%w: it leads the partition already", ErrStateChange)})
			continue
		case to == NewReplica, to == OnlineReplica && from != NewReplica:
			if r.HasLeadership {
				plan.Notify = append(slices.Grow(plan.Notify, len(legal)-i), r) // allocates once
			}
		case to == OnlineReplica && !slices.Contains(r.Assignment.Replicas, r.Broker):
			plan.Unassigned = append(plan.Unassigned, r)
		case to == OfflineReplica && r.needsLeadership():
			plan.LeaveISR = append(plan.LeaveISR, r)
			continue
		case to == OfflineReplica:
			plan.BrokerList = true
		}
		plan.Done = append(plan.Done, r)
	}
	return plan
}

// leaveISR returns the cached state of a partition after rs, its sorted replicas, have gone offline in one write
// (spec/controller.md §5.4); ZKVersion stays. It returns false if that write is not needed or not allowed.
func leaveISR(c *Context, rs []Replica) (next kafka.Leadership, ok bool) {
	p := rs[0].Partition
	if _, illegal := legalReplicas(rs, OfflineReplica); len(illegal) > 0 || !p.HasLeadership || p.ControllerEpoch > c.Epoch {
		return next, false
	}
	next = p.Leadership
	for _, r := range rs {
		if slices.Contains(next.ISR, r.Broker) {
			next = c.withoutMember(next, r.Broker)
		}
	}
	changed := next.LeaderEpoch != p.LeaderEpoch
	next.LeaderEpoch = p.LeaderEpoch + 1 // every write raises it by one
	return next, changed
}
