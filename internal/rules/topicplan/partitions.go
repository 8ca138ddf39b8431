package topicplan

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// MorePartitions validates the growth of a topic that has the existing partitions,
// and returns the new ones in order.
func (p *Planner) MorePartitions(req events.MorePartitions, existing []zkpaths.PartitionAssignment) ([]zkpaths.PartitionAssignment, error) {
	var first []kafka.BrokerID
	for _, a := range existing {
		if a.Reassigning() {
			return nil, apierror.New(kafka.ReassignmentInProgress, "partition %s-%d is being reassigned", req.Topic, a.Partition)
		}
		if a.Partition == 0 {
			first = a.Replicas
		}
	}
	missing := firstMissing(existing)
	present, assign := int32(len(existing)), p.placeMore
	switch {
	case req.Count < present:
		return nil, apierror.New(kafka.InvalidPartitions, "Topic currently has %d partitions, which is higher than the requested %d.", present, req.Count)
	case req.Count == present:
		return nil, apierror.New(kafka.InvalidPartitions, "Topic already has %d partitions.", present)
	case len(first) == 0:
		return nil, apierror.New(kafka.UnknownServerError, "partition 0 of topic %q is missing, so the replication factor is not known", req.Topic)
	case missing < present: // Kafka numbers the new partitions from the count, and so overwrites one that exists
		return nil, apierror.New(kafka.InvalidPartitions, `partition %d of topic %q is missing, so a new one would replace an existing one; "zkcontroller doctor" shows the repair`, missing, req.Topic)
	case req.Assignment != nil:
		assign = p.takeAssignment
	}
	rows, err := assign(req, present, first)
	p.partitions += len(rows)
	return sorted(rows), err
}

// firstMissing returns the lowest number that no partition has.
func firstMissing(existing []zkpaths.PartitionAssignment) (n int32) {
	has := make(map[int32]bool, len(existing))
	for _, a := range existing {
		has[a.Partition] = true
	}
	for has[n] {
		n++
	}
	return n
}

// placeMore continues the placement that gave partition 0 the replicas first.
func (p *Planner) placeMore(req events.MorePartitions, present int32, first []kafka.BrokerID) (map[int32][]kafka.BrokerID, error) {
	if err := p.checkSize(present, req.Count, len(first)); err != nil {
		return nil, err
	}
	start := max(0, slices.IndexFunc(p.Brokers, func(b kafka.Broker) bool { return b.ID >= first[0] }))
	rows, err := placement.AutoAssign(Racks(p.Brokers), int(req.Count-present), len(first), start, start, present)
	if err != nil {
		return nil, apierror.New(kafka.InvalidReplicationFactor, "%v", err)
	}
	return rows, nil
}

// takeAssignment validates the request's own assignment and numbers its rows.
func (p *Planner) takeAssignment(req events.MorePartitions, present int32, first []kafka.BrokerID) (map[int32][]kafka.BrokerID, error) {
	for _, id := range slices.Concat(req.Assignment...) {
		if !p.AllowUnknown && !slices.ContainsFunc(p.Brokers, func(b kafka.Broker) bool { return b.ID == id }) {
			return nil, apierror.New(kafka.InvalidReplicaAssignment, "Unknown broker(s) in replica assignment: %d.", id)
		}
	}
	if len(req.Assignment) != int(req.Count-present) {
		return nil, apierror.New(kafka.InvalidReplicaAssignment, "Increasing the number of partitions by %d but %d assignments provided.", req.Count-present, len(req.Assignment))
	}
	rows := map[int32][]kafka.BrokerID{}
	for i, ids := range req.Assignment {
		partition := present + int32(i)
		if len(slicesx.SortedSet(ids)) < len(ids) {
			list := strings.ReplaceAll(strings.Trim(fmt.Sprint(ids), "[]"), " ", ", ")
			return nil, apierror.New(kafka.InvalidReplicaAssignment, "Duplicate brokers not allowed in replica assignment: %s for partition id %d.", list, partition)
		}
		if len(ids) != len(first) && len(ids) > 0 {
			return nil, apierror.New(kafka.InvalidReplicaAssignment, "Inconsistent replication factor between partitions, partition 0 has %d while partitions [%d] have replication factors [%d], respectively.", len(first), partition, len(ids))
		}
		if err := p.checkReplicas(ids, len(first)); err != nil {
			return nil, err
		}
		rows[partition] = ids
	}
	return rows, nil
}
