package controller_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var gone0 = kafka.TopicPartition{Topic: "gone"}

func (s simulated) reassignGone(replicas ...kafka.BrokerID) {
	s.t.Helper()
	s.create(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: gone0, Replicas: replicas}}))
	s.must(s.Stabilize())
}

// removeAndAddAgain takes gone-0 from broker 3 and gives it back. It returns the answer to that deletion.
func (s simulated) removeAndAddAgain() sim.Answered {
	s.t.Helper()
	s.reassignGone(1, 2)
	s.reassignGone(1, 2, 3)
	for _, note := range s.Notes {
		if a, ok := note.(sim.Answered); ok && a.From == 3 {
			r, ok := a.Response.Request.(*control.StopReplicaRequest)
			if ok && slices.ContainsFunc(r.Partitions, func(p control.StopPartition) bool { return p.Delete }) {
				return a
			}
		}
	}
	s.t.Fatal("broker 3 has deleted nothing")
	return sim.Answered{}
}

func TestLateAnswerToARemovalDoesNotEndADeletion(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	late := s.removeAndAddAgain()
	s.HoldDeletes = true
	s.create(zkpaths.DeleteTopicPath("gone"), nil)
	s.must(s.Stabilize())
	held := s.Held
	s.Held, s.HoldDeletes = nil, false
	i := slices.IndexFunc(held, func(a sim.Answered) bool { return a.From == 3 })
	if i < 0 {
		t.Fatalf("broker 3 was not asked to delete the topic: %+v", held)
	}
	awaited := held[i]
	held[i] = late
	for _, a := range held {
		s.Answer(a)
	}
	s.must(s.Stabilize())
	if s.deleted() {
		t.Fatal("the topic is deleted without broker 3's answer")
	}
	s.Answer(awaited)
	s.must(s.Stabilize())
	if !s.deleted() {
		t.Error("the topic is not deleted")
	}
	s.wantRest()
}

// The request of the second removal is lost with its controller, so the next one has to know of it.
func TestLateAnswerToARemovalDoesNotConfirmTheNext(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	late := s.removeAndAddAgain()
	s.Mute[3] = true
	s.reassignGone(1, 2)
	s.Answer(late)
	s.must(s.Stabilize())
	if s.Brokers[3].Hosted[gone0] == nil {
		t.Fatal("broker 3 has lost its replica without a request")
	}
	s.Crash(100)
	s.Mute[3] = false
	s.Candidate(101).Put(events.Startup{})
	s.must(s.Stabilize())
	if s.Brokers[3].Hosted[gone0] != nil {
		t.Error("broker 3 keeps the removed replica")
	}
	s.wantRest()
}
