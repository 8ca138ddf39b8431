package roundtrips

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// target replaces the victim with the spare broker. Every scenario here reassigns all partitions that way.
func target(p partition) ids { return append(kafka.Without(p.Replicas, ids{victim}), spare) }

func (r *rig) alterReassignments(row func(partition) events.ReassignmentRow) {
	r.send(events.AlterReassignments{Partitions: slicesx.Map(r.partitions(), row),
		Reply: func(code kafka.ErrorCode, _ []events.RowError) { r.replied(code) }})
}

func (r *rig) reassignByRequest() {
	r.alterReassignments(func(p partition) events.ReassignmentRow {
		return events.ReassignmentRow{Partition: p.TopicPartition, Target: target(p)}
	})
}

func (r *rig) reassignByZnode() {
	r.write(create(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(slicesx.Map(r.partitions(), func(p partition) zkpaths.Reassignment {
		return zkpaths.Reassignment{Partition: p.TopicPartition, Replicas: target(p)}
	}))))
}

// expectAssignments checks each assignment in the topic znodes, and then the partitions' states.
func (r *rig) expectAssignments(what string, ok func(kafka.ReplicaAssignment) bool) {
	r.Helper()
	for t := range fewTopics {
		data, _, _ := r.znode(zkpaths.TopicPath(topicName(t)))
		topic, err := zkpaths.DecodeTopic(topicName(t), data)
		if err != nil {
			r.Fatal(err)
		}
		for _, p := range topic.Partitions {
			if !ok(p.ReplicaAssignment) {
				r.Fatalf("%s-%d has the assignment %v, want %s", topicName(t), p.Partition, p.ReplicaAssignment, what)
			}
		}
	}
	r.expect(r.size, "a leader among them", func(p partition) bool { return slices.Contains(p.Replicas, p.Leader) })
}

func (r *rig) expectReassigning() {
	r.Helper()
	r.expectAssignments("the spare broker being added", func(a kafka.ReplicaAssignment) bool { return slices.Equal(a.Adding, ids{spare}) })
}

// expectDropped checks that all reassignments have ended, and that a broker has lost its replicas.
func (r *rig) expectDropped(id kafka.BrokerID) {
	r.Helper()
	r.expectAssignments("three replicas on the other brokers", func(a kafka.ReplicaAssignment) bool {
		return len(a.Replicas) == 3 && !slices.Contains(a.Replicas, id)
	})
	equal(r, "deleted replicas", r.brokers.deleted, r.size)
	r.expectGone(zkpaths.ReassignPartitions)
}

// reassigning starts a cluster and its reassignments.
func (r *rig) reassigning(begin func()) {
	r.running()
	begin()
	r.settle()
	r.replies = 0
}

func startReassignments(r *rig) {
	r.running()
	r.measure(r.reassignByRequest)
	equal(r, "replies", r.replies, 1)
	r.expectReassigning()
}

func startReassignmentsByZnode(r *rig) {
	r.running()
	r.measure(r.reassignByZnode)
	r.expectReassigning()
}

func completeReassignments(r *rig) {
	r.reassigning(r.reassignByRequest)
	r.measure(func() { r.alterISRs(allReplicas) })
	r.expectDropped(victim)
}

func completeReassignmentsByZnode(r *rig) {
	r.reassigning(r.reassignByZnode)
	r.measure(func() { r.alterISRs(allReplicas) })
	r.expectDropped(victim)
}

func completeReassignmentsByISRWatch(r *rig) {
	r.options.Version = kafka.V2_6IV0
	r.reassigning(r.reassignByRequest)
	r.measure(func() { r.writeISRs(allReplicas) })
	r.expectDropped(victim)
}

// completeMovesOffTheLeaders ends a large plan that waits for the answers of several old leaders.
func completeMovesOffTheLeaders(r *rig) {
	r.size = max(r.size, 100)
	r.reassigning(func() {
		r.alterReassignments(func(p partition) events.ReassignmentRow {
			return events.ReassignmentRow{Partition: p.TopicPartition, Target: append(kafka.Without(p.Replicas, ids{p.Leader}), spare)}
		})
	})
	r.measure(func() { r.alterISRs(allReplicas) })
	equal(r, "deleted replicas", r.brokers.deleted, r.size)
	r.expectGone(pending.DeletionNotes)
}

func cancelReassignments(r *rig) {
	r.reassigning(r.reassignByRequest)
	r.measure(func() {
		r.alterReassignments(func(p partition) events.ReassignmentRow {
			return events.ReassignmentRow{Partition: p.TopicPartition, Cancel: true}
		})
	})
	equal(r, "replies", r.replies, 1)
	r.expectDropped(spare)
}

// failoverWithDeletionNotes begins with reassignments whose deletions have not reached the victim.
func failoverWithDeletionNotes(r *rig) {
	r.reassigning(r.reassignByRequest)
	r.brokers.deaf = victim
	r.alterISRs(allReplicas)
	r.settle()
	equal(r, "deleted replicas", r.brokers.deleted, 0)
	r.brokers.deaf = 0
	r.measure(func() { r.write(remove(zkpaths.Controller)) })
	r.expectDropped(victim)
	r.expectGone(pending.DeletionNotes)
}

func listReassignments(r *rig) {
	r.reassigning(r.reassignByRequest)
	listed := 0
	r.measure(func() {
		r.send(events.ListReassignments{All: true, Reply: func(code kafka.ErrorCode, rows []events.OngoingReassignment) {
			r.replied(code)
			listed = len(rows)
		}})
	})
	equal(r, "listed reassignments", listed, r.size)
}
