package replay

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Up to Kafka 2.3, the comment on onPartitionReassignment numbers twelve steps (spec/controller.md §7.10). The numbers
// here are Kafka's, so they do not always ascend: we do 12 with 8, and send the request of 9 after 10
// (DESIGN.md#reassignments).

// reassignmentStage is how far the steps so far have taken a reassignment of the followed partition.
type reassignmentStage uint8

const (
	noStage     reassignmentStage = iota
	leaderSet                     // step 7
	targetSaved                   // step 10
)

// numberStep returns which of the twelve steps an action is, such as "step 8", or "".
func (t *builder) numberStep(a *action) string {
	e, to := t.event, ""
	if len(a.moved) > 0 {
		to = a.moved[0].To
	}
	begins, ends := e.reassignmentPhase()
	saves := a.kind == stepSavesReplicas || a.kind == stepSavesAndNotes
	isrChanged := a.taken && e.Name == events.PartitionReassignmentISRChange{}.Name()
	afterLeader := ends && t.stage == leaderSet
	switch {
	case begins && saves:
		return "step 1"
	case begins && a.kind == stepBumpsEpoch, begins && a.sends(control.LeaderAndISRKey.String()):
		return "step 2"
	case begins && to == statemachine.NewReplica.String():
		return "step 3"
	case isrChanged, a.kind == stepAwaitsReplica:
		return "step 4"
	case ends && a.kind == stepReplicaMoves && a.moved[0].From == statemachine.NewReplica.String():
		return "step 5"
	case ends && (a.kind == stepElectReassign || a.kind == stepBumpsEpoch):
		t.stage = leaderSet
		return "steps 6 and 7"
	case afterLeader && a.sends(control.StopReplicaKey.String()):
		return "steps 8 and 12"
	case afterLeader && a.sends(control.LeaderAndISRKey.String()):
		return "step 7"
	case afterLeader && (to == statemachine.OfflineReplica.String() || a.kind == stepRemovesFromISR):
		return "step 8"
	case afterLeader && a.kind == stepReplicaMoves, t.stage == targetSaved && a.sends(stopAndDelete):
		return "step 9"
	case t.stage == leaderSet && saves:
		t.stage = targetSaved
		return "step 10"
	case t.stage == targetSaved && a.kind == stepRemovesPlan:
		t.stage = noStage
		return "step 11"
	}
	return ""
}

// reassignmentPhase reports whether the event has steps 1 to 3 of the followed partition, or those from 5 on. Both
// may raise the leader epoch, but only in the first does a replica still have to join the ISR.
func (e *event) reassignmentPhase() (begins, ends bool) {
	for _, c := range e.changes {
		switch c.Cause {
		case timeline.CauseEpochBump:
			inSync := len(kafka.Without(c.Replicas, c.To.ISR)) == 0
			begins, ends = begins || !inSync, ends || inSync
		case statemachine.ReassignElection.String():
			ends = true
		}
	}
	return begins, ends
}

// sends reports whether any broker gets a request with that label.
func (a *action) sends(label string) bool {
	for _, labels := range a.sent {
		if slices.Contains(labels, label) {
			return true
		}
	}
	return false
}

// target returns the replicas to which the followed partition is being reassigned, or nil. Up to Kafka 2.3, only
// /admin/reassign_partitions has them.
func (w *clusterState) target() []kafka.BrokerID {
	if w.assignment.Reassigning() {
		return w.assignment.Target()
	}
	plan, _ := zkpaths.DecodeReassignments(w.znodes[zkpaths.ReassignPartitions].Data, false) // a missing or large one has no entries
	for _, entry := range plan {
		if begun := len(kafka.Without(entry.Replicas, w.assignment.Replicas)) == 0; begun && entry.Partition == *w.follows {
			return entry.Replicas
		}
	}
	return nil
}

// explainStall ends a replay in which the reassignment of the followed partition waits for a paused broker. No event says
// so, because the controller cannot tell a broker that is paused from one that is still copying.
func (t *builder) explainStall(all []*event) {
	if t.state == nil {
		return
	}
	last := t.steps[len(t.steps)-1]
	for _, id := range kafka.Without(t.target(), t.state.ISR) {
		if fault := t.broker(id).paused; fault != "" {
			t.event, t.view = all[slices.IndexFunc(all, func(e *event) bool { return e.RingSeq == last.Event })], eventView{}
			t.step(action{kind: stepAwaitsReplica, at: last.Time, brokers: []kafka.BrokerID{id}}, "The reassignment waits for broker %d to catch up and join the ISR, but %s", id, fault)
			return
		}
	}
}
