package controller_test

import (
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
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
	held := s.startDeletion()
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

// startDeletion has the brokers delete gone-0. It returns their answers, which the controller has not received yet.
func (s simulated) startDeletion() []sim.Answered {
	s.t.Helper()
	s.HoldDeletes = true
	s.create(zkpaths.DeleteTopicPath("gone"), nil)
	s.must(s.Stabilize())
	held := s.Held
	s.Held, s.HoldDeletes = nil, false
	return held
}

// reelect deletes /controller, so that the only candidate begins a new term.
func (s simulated) reelect() {
	s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.Controller, Version: zkserver.AnyVersion})
}

// A failover and a broker's start create the replicas of a queued topic again, so an earlier answer proves nothing.
// If it ended the deletion, and the second StopReplica were lost, no controller would know of broker 3's replica.
func TestEarlierAnswerDoesNotEndADeletion(t *testing.T) {
	for name, startOver := range map[string]func(simulated){
		"term":         simulated.reelect,
		"registration": func(s simulated) { s.must(s.Bounce(3)) },
	} {
		for _, version := range []kafka.ProtocolVersion{kafka.V1_0IV0, kafka.V2_4IV1, kafka.V3_9IV0} {
			t.Run(fmt.Sprint(name, " at ", version), func(t *testing.T) {
				s := newSimulated(t, controller.Options{Version: version})
				earlier := s.startDeletion()
				s.Mute[3] = true
				startOver(s)
				for _, a := range earlier {
					s.Answer(a)
				}
				s.must(s.Settle())
				s.Mute[3] = false
				for s.Brokers[3].Hosted[gone0] == nil {
					if !s.Deliver(100, 3) {
						t.Fatal("broker 3 has not created the replica again")
					}
				}
				s.Mute[3] = true
				s.Advance(time.Minute)
				s.must(s.Settle())
				if s.deleted() {
					t.Error("the topic is deleted, though broker 3 has not answered the last StopReplica")
				}

				s.Crash(100)
				s.Mute[3] = false
				s.Candidate(101).Put(events.Startup{})
				s.must(s.Stabilize())
				if !s.deleted() {
					t.Error("the topic is not deleted")
				}
				if s.Brokers[3].Hosted[gone0] != nil {
					t.Error("broker 3 keeps a replica of the deleted topic")
				}
				s.wantRest()
			})
		}
	}
}

// Broker 3 cannot delete its replica, and restarts with a repaired disk before the controller has read that answer.
func TestEarlierFailureDoesNotStallADeletion(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	s.Brokers[3].Offline[gone0] = true
	answers := s.startDeletion()
	s.Answer(answers[0])
	s.Answer(answers[1])
	s.Brokers[3].Offline[gone0] = false
	s.must(s.Bounce(3))
	s.Answer(answers[2])
	s.must(s.Stabilize())
	if !s.deleted() {
		t.Error("the topic is not deleted")
	}
	s.wantRest()
}

// Programs may build answers themselves, for example from a request of a version that has no broker epoch.
func TestAnswerWithoutEpochsEndsADeletion(t *testing.T) {
	for _, header := range []control.Header{
		{},
		{ControllerEpoch: -1},
		{ControllerEpoch: 1},
		{ControllerEpoch: 1, BrokerEpoch: kafka.NoBrokerEpoch},
		{ControllerEpoch: math.MaxInt32, BrokerEpoch: math.MaxInt64},
	} {
		s := newSimulated(t, controller.Options{})
		for _, a := range s.startDeletion() {
			a.Response.Request.(*control.StopReplicaRequest).Header = header
			s.Answer(a)
		}
		s.must(s.Stabilize())
		if !s.deleted() {
			t.Errorf("the topic is not deleted after answers with %+v", header)
		}
	}
}

// No failover creates a replica again that a reassignment has removed, so the answer of an earlier term still holds.
func TestEarlierAnswerConfirmsARemoval(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	isNoted := func() bool {
		_, _, code := s.ZK.Tree.GetData(zkserver.Who{}, pending.DeletionNotes+"/gone")
		return code == zkserver.OK
	}
	s.Mute[3] = true
	s.reassignGone(1, 2)
	if !isNoted() {
		t.Fatal("the deletion of the removed replica is not noted")
	}
	earlier := slices.Clone(s.Active().Links[3].Queue)

	s.reelect() // broker 3 stays mute, so the repeated StopReplica gets no answer
	s.must(s.Settle())
	if epoch := s.Active().Controller().State().Epoch; epoch != 2 || !isNoted() {
		t.Fatalf("the controller epoch is %d, and noted=%t; want 2 and true", epoch, isNoted())
	}
	for _, request := range earlier {
		s.Answer(sim.Answered{From: 3, To: 100, Response: s.Brokers[3].Receive(request)})
	}
	s.must(s.Settle())
	if isNoted() {
		t.Error("the deletion is still noted, though broker 3 has confirmed it")
	}
}
