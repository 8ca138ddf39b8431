package replay

import (
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// This file finds the row of the table methods for a step.

// methodOf returns nil for an event that was inferred from znodes, or that only a later release knows.
func (t *builder) methodOf(a *action) *Method {
	row := methodFor(t.kindOf(a))
	if row == nil || t.event.Deduced() {
		return nil
	}
	version, err := kafka.ParseProtocolVersion(t.protocol)
	if err != nil || reassignment.PolicyOf(version) != reassignment.TwelveSteps {
		return row
	}
	m := *row
	if version.Less(kafka.V0_11_0IV0) {
		m = m.in010()
	}
	if number := t.numberStep(a); number != "" {
		m.addNote(number + " of the reassignment's 12")
	}
	return &m
}

func methodFor(step string) *Method {
	if i := slices.IndexFunc(methods, func(m Method) bool { return m.Step == step }); i >= 0 {
		return &methods[i]
	}
	return nil
}

// kindOf returns the kind of a step, or else the name of its event.
func (t *builder) kindOf(a *action) string {
	hand, watcherFires := t.view.hand, a.taken && t.view.fired != ""
	switch {
	case a.kind != "":
		return a.kind
	case hand.Name == "":
		return t.event.Name
	case a.refused:
		return stepFenced
	case hand.Resigned:
		return stepResigns
	case len(a.sent) > 0:
		return stepSends
	case len(a.counts) > 0:
		return kindOfCounts(a.counts)
	case t.event.TookOver && !watcherFires:
		return stepTakesOver
	}
	return hand.Name
}

// kindOfCounts names the partitions' machine if it has made any of the transitions.
func kindOfCounts(counts map[transition.Kind]int) string {
	for kind := range counts {
		if strings.HasSuffix(kind.To, "Partition") {
			return stepPartitionMoves
		}
	}
	return stepReplicaMoves
}

// kindOfChange has the kinds of the writes of a state znode, by their cause.
var kindOfChange = map[string]string{
	timeline.CauseNew:                                stepFirstLeader,
	timeline.CauseReplicaOffline:                     stepRemovesFromISR,
	timeline.CauseEpochBump:                          stepBumpsEpoch,
	timeline.CauseFollowerLeftOut:                    stepFencesFollower,
	statemachine.OfflineElection.String():            stepElectOffline,
	statemachine.OfflineUncleanElection.String():     stepElectOffline,
	statemachine.ReassignElection.String():           stepElectReassign,
	statemachine.PreferredElection.String():          stepElectPreferred,
	statemachine.ControlledShutdownElection.String(): stepElectShutdown,
}

// kindOfMove is for transitions of one kind, a write of the state znode, or both.
func kindOfMove(moved []transition.Step, c *timeline.Change) string {
	switch {
	case c != nil && c.ChoseLastLeader():
		return stepElectLast
	case c != nil:
		return kindOfChange[c.Cause]
	case moved[0].Cause == statemachine.Forgotten:
		return stepForgets
	case moved[0].Cause == statemachine.Loaded && moved[0].OfReplica():
		return stepLoadsReplica
	case moved[0].Cause == statemachine.Loaded:
		return stepLoadsPartition
	case moved[0].OfReplica():
		return stepReplicaMoves
	}
	return stepPartitionMoves
}

// kindOfWrites is for the writes of one call. It returns "" for those that the event's own handler makes.
func (t *builder) kindOfWrites(writes []timeline.Write) string {
	hasNote := slices.ContainsFunc(writes, func(w timeline.Write) bool { return path.Dir(w.Path) == pending.DeletionNotes })
	for _, w := range writes {
		ofTopic := path.Dir(w.Path) == zkpaths.BrokerTopics
		reassigns := ofTopic && w.Op == "set" && t.event.Subject() != "topic" // those events save a topic's id, or undo an edit
		switch {
		case ofTopic && w.Op == "delete", path.Dir(w.Path) == zkpaths.DeleteTopics && w.Op == "delete" && t.topicIsGone():
			return stepDeletesTopic
		case reassigns && hasNote:
			return stepSavesAndNotes
		case reassigns:
			return stepSavesReplicas
		case w.Path == zkpaths.ReassignPartitions:
			return stepRemovesPlan
		case w.Path == zkpaths.Controller && w.Op == "create", w.Path == zkpaths.ControllerEpoch:
			return stepRegisters
		}
	}
	if hasNote {
		return stepNotesDeletions
	}
	return ""
}

// kindOfProposal is for the beginning of a leader's change of an ISR.
func kindOfProposal(c *eventlog.ISRChange) string {
	if len(c.To) < len(c.From) {
		return stepShrinks
	}
	return stepExpands
}

// kindOfEnd is for a leader's report of how that change has ended, or that it still waits.
func kindOfEnd(c *eventlog.ISRChange) string {
	switch p := c.Proposal; {
	case p == nil:
		return kindOfProposal(c)
	case p.Via == eventlog.ViaZnode:
		return stepWritesISR
	case p.Result == "":
		return stepConfirmed
	}
	return stepAwaitsAnswer
}
