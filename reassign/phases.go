package reassign

import (
	"context"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/topicnodes"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A reassignment, or move, takes a partition from its original replicas to a target. This file has its phases, from top
// to bottom. The steps have Kafka's names (spec/controller.md §7.9). This is our order from Kafka 2.4, for a move
// from [1] to [2]:
//
//	                                                  topic znode      leader  ISR
//	U, when a move is asked for, replaced or canceled [1]              1       [1]
//	U1  write old and new replicas                    [2,1] +2 -1
//	U2  put them into memory
//	U3  do B4 for replicas that an earlier move was adding and this one is not
//	A, while a target replica is outside the ISR
//	A1  raise the leader epoch, and send all replicas a LeaderAndIsr
//	A2  the new replicas become NewReplica
//	    they copy the log, and the leader adds them to the ISR         1       [1,2]
//	B, once the whole target is in the ISR
//	B1  the new replicas count as online
//	B2  memory has only the target
//	B3  a target replica leads, and the old leader is made a follower  2       [1,2]
//	B8  all brokers get the new metadata
//	B4  the old replicas stop and leave the ISR                        2       [2]
//	    wait for the old leader's answer to B3, unless it is silent for 10 s
//	    note the deletions below /admin/zkcontroller_delete_replicas
//	B6  write the target                              [2]
//	B5  delete the old replicas
//	B7  take the entry out of /admin/reassign_partitions, and delete that if it is empty
//
// A move usually spans four events:
//
//  1. The request runs U and A, in onPartitionReassignment.
//  2. The ISR has grown, so endMoves runs B1 to B4. From Kafka 2.7 the leader asks for that, and processAlterPartition
//     calls MaybeCompleteReassignment (triggers.go). Before, the leader writes the watched state znode, and
//     processPartitionReassignmentISRChange calls ReadAndMaybeComplete.
//  3. The old leader answers, which processLeaderAndISRResponseReceived counts. After each event, FlushIfDue (flush.go)
//     checks for that, and calls writeTargets for B6, B5 and B7.
//  4. The brokers of the old replicas answer B5, which removes the note. Like all answers to a StopReplica, theirs
//     reach processTopicDeletionStopReplicaResponseReceived, which calls Owed.Confirm.
//
// Kafka deletes the old replicas (B5) before it writes the target (B6). But B6 is the point of no return. Before it, any
// controller finds the move in ZooKeeper, tells all its replicas who leads, and does B again. After it, Kafka's
// controller knows nothing of the old replicas. So none of them may be deleted before B6, and none should still
// lead after it (DESIGN.md#reassignments). Our other checks are in safety.go.
//
// Each function takes a list, because the moves of a large plan share their writes. In a small plan, it has one move.

// onPartitionReassignment is Kafka's method of that name: phase U, and then A or B. It returns the moves that it had to
// refuse.
func (rm *Manager) onPartitionReassignment(ctx context.Context, moves []Move) (refused map[kafka.TopicPartition]error, err error) {
	rm.movesStart(len(moves))
	refused = map[kafka.TopicPartition]error{}
	moves, zk, err := rm.updateCurrentReassignment(ctx, moves, refused) // U
	if err != nil {
		return refused, err
	}
	var inSync, behind []*statemachine.Partition
	for _, m := range moves {
		rm.State.SetMoving(m.Partition.TopicPartition, true)
		if rm.isReassignmentComplete(m.Partition, m.Partition.Assignment, zk[m.Partition]) {
			inSync = append(inSync, m.Partition)
		} else {
			behind = append(behind, m.Partition)
		}
	}
	if err := rm.beginMoves(ctx, behind, rm.reusable(zk)); err != nil { // A
		return refused, err
	}
	return refused, rm.endMoves(ctx, inSync) // B
}

// updateCurrentReassignment is phase U. It returns the moves that were stored, with their states.
//
// Before protocol version 2.4 only the admin znode has the target. The topic znode is then written each time that
// replicas are added, but not for a move that can end at once (spec/controller.md §7.10).
func (rm *Manager) updateCurrentReassignment(ctx context.Context, moves []Move,
	refused map[kafka.TopicPartition]error) (stored []Move, zk statemachine.States, err error) {
	needsWrite := func(m Move) bool { return !m.Want.Equal(m.Partition.Assignment) }
	if rm.Settings.Policy() == reassignment.TwelveSteps {
		if zk, err = rm.readMoving(ctx, moves); err != nil {
			return nil, nil, err
		}
		needsWrite = func(m Move) bool { return !rm.isReassignmentComplete(m.Partition, m.Want, zk[m.Partition]) }
	}
	if moves, err = rm.makeSafe(ctx, moves, refused); err != nil {
		return nil, nil, err
	}

	failed, err := rm.writeAssignments(ctx, slicesx.Filter(moves, needsWrite)) // U1
	if err != nil {
		return nil, nil, err
	}
	var unneeded []statemachine.Replica
	for _, m := range moves {
		if why := failed[m.Partition.TopicPartition.Topic]; why != nil {
			refused[m.Partition.TopicPartition] = fmt.Errorf("writing the new assignment: %w", why)
			continue
		}
		if !m.Want.Equal(m.Partition.Assignment) {
			unneeded = append(unneeded, statemachine.Replicas(m.Partition, m.Unneeded())...)
			rm.setAssignment(m) // U2
		}
		stored = append(stored, m)
	}
	if err := rm.removeUnneeded(ctx, unneeded); err != nil { // U3
		return nil, nil, err
	}

	if zk == nil {
		zk, err = rm.readMoving(ctx, stored)
	}
	return stored, zk, err
}

// readMoving reads the states of partitions that move, and watches them if leaders write their own ISRs.
func (rm *Manager) readMoving(ctx context.Context, moves []Move) (statemachine.States, error) {
	ps := slicesx.Map(moves, func(m Move) *statemachine.Partition { return m.Partition })
	return rm.ZKClient.ReadStates(ctx, ps, rm.Settings.LeadersWriteISRs())
}

// writeAssignments is U1. It writes each topic once, and returns the errors by topic.
func (rm *Manager) writeAssignments(ctx context.Context, moves []Move) (failed map[string]error, err error) {
	want := map[*statemachine.Partition]kafka.ReplicaAssignment{}
	var topics []*statemachine.Topic
	listed := map[*statemachine.Topic]bool{}
	for _, m := range moves {
		// Unneeded replicas stay in the znode until they have left the ISR, so that the next controller can finish that.
		want[m.Partition] = reassignment.Abandon(m.Want, m.Unneeded())
		if t := m.Partition.Topic; !listed[t] {
			listed[t] = true
			topics = append(topics, t)
		}
	}
	return rm.TopicNodes.Write(ctx, topics, func(p *statemachine.Partition) kafka.ReplicaAssignment {
		if a, ok := want[p]; ok {
			return a
		}
		return p.Assignment
	})
}

// setAssignment is U2.
func (rm *Manager) setAssignment(m Move) {
	rm.Recorder.ReassignmentStored(m.Partition, m.Want)
	m.Partition.Assignment = m.Want
	rm.Ledger.Supersede(m.Partition)
	rm.clearSetAsideReport(m.Partition)
	fields := problem.Fields(m.Partition.TopicPartition)
	fields["replicas"], fields["adding"], fields["removing"] = m.Want.Replicas, m.Want.Adding, m.Want.Removing
	rm.Repeats.Log(rm.Log.WithFields(fields), logrus.InfoLevel, "reassignment stored")
}

// removeUnneeded is U3.
func (rm *Manager) removeUnneeded(ctx context.Context, rs []statemachine.Replica) error {
	rm.Ledger.MarkPartitionsPending(rs)
	rs, err := rm.fenceLeaders(ctx, rs)
	if err != nil {
		return err
	}
	return rm.removeReplicas(ctx, rs)
}

// beginMoves is phase A: old and new replicas learn of each other under a higher leader epoch. zk is as for UpdateLeaderEpochs.
func (rm *Manager) beginMoves(ctx context.Context, ps []*statemachine.Partition, zk statemachine.States) error {
	if len(ps) == 0 {
		return nil
	}
	return rm.Outbox.Merge(func() error {
		bumped, err := rm.PartitionStateMachine.UpdateLeaderEpochs(ctx, ps, zk) // A1
		if err != nil {
			return err
		}
		for _, p := range notWritten(ps, bumped) {
			rm.Explain.StalledMove(p.TopicPartition, "could not begin a reassignment", errStateNotWritten)
		}
		var added []statemachine.Replica
		for _, p := range bumped {
			rm.Outbox.AddLeaderAndISR(p, p.Leadership, p.Assignment.Original(), false)
			rm.Outbox.AddLeaderAndISR(p, p.Leadership, p.Assignment.Adding, true)
			for _, id := range p.Assignment.Adding {
				if p.Replica(id) == statemachine.NonExistentReplica { // a second A finds them there already
					added = append(added, statemachine.Replica{Partition: p, Broker: id})
				}
			}
		}
		return rm.ReplicaStateMachine.HandleStateChanges(ctx, added, statemachine.NewReplica) // A2
	})
}

// endMoves is phase B, up to the point where it waits for the old leaders.
func (rm *Manager) endMoves(ctx context.Context, ps []*statemachine.Partition) error {
	for _, some := range rm.endingBatches(ps) {
		before := slicesx.Map(some, topicnodes.InMemory)
		if err := rm.switchToTargets(ctx, some); err != nil {
			return err
		}
		for i, p := range some {
			if p.Assignment.Reassigning() {
				continue // B3 has failed, so it keeps waiting
			}
			rm.State.SetMoving(p.TopicPartition, false)
			rm.Ledger.MoveEnded(p, before[i])
			rm.Explain.ReviewEndedMove(p.TopicPartition.Topic)
			rm.Recorder.ReassignmentCompleted(p)
		}
		if err := rm.FlushIfDue(ctx); outcome.IsFatal(err) { // it calls writeTargets, now or after a later event
			return err // other errors are logged by the next flush
		}
	}
	return nil
}

// switchToTargets is B1 to B4 and B8. Followers learn of the new leader (B3)
// before the others are taken away.
func (rm *Manager) switchToTargets(ctx context.Context, ps []*statemachine.Partition) error {
	var added, removed []statemachine.Replica
	for _, p := range ps {
		added = append(added, statemachine.Replicas(p, p.Assignment.Adding)...)
		removed = append(removed, statemachine.Replicas(p, p.Assignment.Removing)...)
	}
	for _, r := range added {
		// A2 cannot create a replica on the leader, which an overwritten replica list may have left out. Kafka's B1
		// then fails, and the replica has no state until the next controller.
		if r.Replica(r.Broker) == statemachine.NonExistentReplica {
			rm.ReplicaStateMachine.SetReplica(r, statemachine.NewReplica)
		}
	}
	var elected []statemachine.PartitionChange
	err := rm.Outbox.Merge(func() (err error) {
		if err := rm.ReplicaStateMachine.HandleStateChanges(ctx, added, statemachine.OnlineReplica); err != nil { // B1
			return err
		}
		elected, err = rm.leadTargets(ctx, ps)
		return err
	})
	if err != nil {
		return err
	}
	removed = slices.DeleteFunc(removed, func(r statemachine.Replica) bool { return r.Assignment.Reassigning() })
	return rm.Outbox.Merge(func() error {
		rm.Outbox.AddMetadata(rm.State.BrokerIDs(), ps)    // B8
		return rm.removeReplicas(ctx, removed, elected...) // B4
	})
}

// leadTargets is B2 and B3: only target replicas are left, and one leads. Kafka's B3 is
// moveReassignedPartitionLeaderIfRequired. It returns the elections.
func (rm *Manager) leadTargets(ctx context.Context, ps []*statemachine.Partition) ([]statemachine.PartitionChange, error) {
	var elect, bump []*statemachine.Partition
	before := make(map[*statemachine.Partition]kafka.ReplicaAssignment, len(ps))
	leaders := make(map[*statemachine.Partition]kafka.BrokerID, len(ps))
	for _, p := range ps {
		before[p], leaders[p] = p.Assignment, p.Leader
		p.Assignment = kafka.ReplicaAssignment{Replicas: p.Assignment.Target()} // B2
		if KeepsLeader(rm.State, p) {
			bump = append(bump, p)
		} else {
			elect = append(elect, p)
		}
	}
	elected, err := rm.PartitionStateMachine.HandleStateChanges(ctx, elect, statemachine.OnlinePartition, statemachine.ReassignElection) // B3
	if err != nil {
		return nil, err
	}
	rm.demote(elected.Done, before, leaders)
	if err := rm.revertFailedElections(ctx, elected.Failures, before); err != nil {
		return nil, err
	}
	bumped, err := rm.PartitionStateMachine.UpdateLeaderEpochsAndAddRequests(ctx, bump)
	if err != nil {
		return nil, err
	}
	for _, p := range notWritten(bump, bumped) {
		rm.keepWaiting(p, before[p])
	}
	return elected.Done, nil
}

// removeReplicas is B4, Kafka's stopRemovedReplicasOfReassignedPartition. It stops replicas and takes them out of their
// ISRs. They pass all states of a deletion here, but its request is left to B5. written is as for HandleStateChanges.
func (rm *Manager) removeReplicas(ctx context.Context, rs []statemachine.Replica, written ...statemachine.PartitionChange) error {
	rs = statemachine.SortedReplicas(rs)
	if err := rm.ReplicaStateMachine.HandleStateChanges(ctx, rs, statemachine.OfflineReplica, written...); err != nil {
		return err
	}
	rs = statemachine.AbleTo(rs, statemachine.ReplicaDeletionStarted) // the others could not leave the ISR, which is reported
	if err := rm.outdateDemotions(ctx, rs, written); err != nil {
		return err
	}
	for _, r := range rs {
		rm.Ledger.MarkLeaving(r)
	}
	states := []statemachine.ReplicaState{
		statemachine.ReplicaDeletionStarted,
		statemachine.ReplicaDeletionSuccessful,
		statemachine.NonExistentReplica,
	}
	for _, to := range states {
		for _, r := range rs {
			rm.ReplicaStateMachine.SetReplica(r, to)
		}
	}
	return nil
}

// writeTargets is B6, B5 and B7, for the partitions of some topics that wait for no old leader any more.
func (rm *Manager) writeTargets(ctx context.Context, topics []*statemachine.Topic) error {
	failed, err := rm.TopicNodes.Write(ctx, topics, topicnodes.InMemory) // B6
	if err != nil {
		return err
	}
	for _, t := range topics {
		if why := failed[t.Name]; why != nil {
			rm.retryTopic(t.Name, why)
			continue
		}
		rm.Damage.Unblock(zkpaths.TopicPath(t.Name), endOfMoves)
		rm.sendDeletions(rm.Ledger.TopicWritten(t.Name)) // B5
	}
	rm.Outbox.SendUnlessMerging()
	return rm.removeEntries(ctx) // B7
}

// sendDeletions has brokers delete replicas that the topic znodes no longer list.
func (rm *Manager) sendDeletions(deletions []pending.Deletion) {
	for _, d := range deletions {
		rm.Outbox.Stop(d.Broker, control.StopPartition{TopicPartition: d.TopicPartition, LeaderEpoch: d.LeaderEpoch, Delete: true})
	}
}
