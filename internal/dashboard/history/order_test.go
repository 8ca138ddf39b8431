package history

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// reassigning returns the steps of a reassignment of a partition of orders from [1,2] to [1,3].
func reassigning(partition int32) (begins, completes timeline.Change, caughtUp eventlog.ISRChange) {
	state := func(version, epoch int32, isr ...kafka.BrokerID) timeline.State {
		return timeline.State{Leader: 1, Epoch: epoch, ISR: isr, Version: version}
	}
	begins = timeline.Change{Topic: "orders", Partition: partition, Cause: timeline.CauseEpochBump, From: new(state(0, 0, 1, 2)), To: state(1, 1, 1, 2)}
	completes = timeline.Change{Topic: "orders", Partition: partition, Cause: timeline.CauseReplicaOffline, From: new(state(2, 1, 1, 2, 3)), To: state(3, 2, 1, 3)}
	return begins, completes, eventlog.ISRChange{Time: at(1), Broker: 1, Topic: "orders", Partition: partition, From: ids{1, 2}, To: ids{1, 2, 3},
		Cause: "broker 3 caught up", Proposal: &eventlog.Proposal{Version: 1, LeaderEpoch: 1}}
}

func ringOf(arrivals ...any) *timeline.Ring {
	ring := timeline.NewRing()
	for i, arrival := range arrivals {
		switch arrival := arrival.(type) {
		case eventlog.ISRChange:
			ring.ISRChanged(arrival)
		case []timeline.Change:
			e := timeline.Event{Seq: uint64(i + 1), Time: at(1), Name: "PartitionReassignmentIsrChange", Changes: arrival, Reassigned: 1}
			if arrival[0].Cause == timeline.CauseEpochBump {
				e.Name, e.Reassigned = "ZkPartitionReassignment", 0
			}
			ring.Add(e)
		}
	}
	return ring
}

func isrsOf(c *Chronicle) string {
	h := c.History(orders0, math.MaxUint64, ids{1, 3}, func(kafka.BrokerID) bool { return false })
	return fmt.Sprint(slicesx.Map(h.Periods, func(p *Period) ids { return p.State.ISR }))
}

func namesOf(c *Chronicle) string {
	lines, _ := c.Lines(Filter{}, math.MaxUint64, 10)
	slices.Reverse(lines)
	return strings.Join(slicesx.Map(lines, func(l *Line) string { return l.Name }), " ")
}

func TestLeadersLineMayArriveAnywhere(t *testing.T) {
	begins, completes, caughtUp := reassigning(0)
	for place := range 3 {
		c := New(ringOf(slices.Insert([]any{[]timeline.Change{begins}, []timeline.Change{completes}}, place, any(caughtUp))...))
		if got := isrsOf(c); got != "[[1 2] [1 2 3] [1 3]]" {
			t.Errorf("at place %d, the history has the ISRs %s", place, got)
		}
		if got := namesOf(c); got != "ZkPartitionReassignment IsrChange PartitionReassignmentIsrChange" {
			t.Errorf("at place %d, the lines are %s", place, got)
		}
	}
}

func TestHistoryIgnoresAChangeThatItsCauseHasOvertaken(t *testing.T) {
	begins, completes, caughtUp := reassigning(0)
	if got := isrsOf(New(ringOf([]timeline.Change{begins, completes}, caughtUp))); got != "[[1 2] [1 3]]" {
		t.Errorf("the history has the ISRs %s", got)
	}
}

func TestBurstStandsBeforeTheEffectOfItsFirstChange(t *testing.T) {
	begins0, completes0, caughtUp0 := reassigning(0)
	begins1, completes1, caughtUp1 := reassigning(1)
	c := New(ringOf([]timeline.Change{begins0, begins1}, []timeline.Change{completes0}, []timeline.Change{completes1}, caughtUp0, caughtUp1))
	if got := namesOf(c); got != "ZkPartitionReassignment IsrChange PartitionReassignmentIsrChange PartitionReassignmentIsrChange" {
		t.Errorf("the lines are %s", got)
	}
}

func TestTopicHasItsAnnouncement(t *testing.T) {
	ring := timeline.NewRing()
	ring.Announced(eventlog.Announcement{Broker: 1, Changes: 1, Batch: &eventlog.Batch{Partitions: []kafka.TopicPartition{orders0}}})
	for topic, want := range map[string]int{"orders": 1, "other": 0} {
		if got := sentences(New(ring), Filter{Scope: timeline.Scope{Topic: topic}}, 10); len(got) != want {
			t.Errorf("%s has %q", topic, got)
		}
	}
}

// The brokers' own process does not see that a topic was created again.
func TestHistoryOfOnlyLeadersFollowsALowerVersion(t *testing.T) {
	_, _, ofNewTopic := reassigning(0)
	ofOldTopic := ofNewTopic
	ofOldTopic.To, ofOldTopic.Proposal = ids{1}, &eventlog.Proposal{Version: 7}
	if got := isrsOf(New(ringOf(ofOldTopic, ofNewTopic))); got != "[[1] [1 2 3]]" {
		t.Errorf("the history has the ISRs %s", got)
	}
}
