package controller_test

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// killAll ends all brokers but not their sessions, and returns a function that ends one of those.
func (s simulated) killAll() (expire func(kafka.BrokerID)) {
	sessions := map[kafka.BrokerID]int64{}
	for id, b := range s.Brokers {
		sessions[id], b.Session = b.Session, 0
	}
	return func(id kafka.BrokerID) {
		s.ZK.EndSession(sessions[id])
		s.must(s.Stabilize())
	}
}

// One event ends the failover's wait, finds no broker in memory, and adds the one that has returned.
func TestPlanStartsWithTheBrokerThatReturnedDuringTheWait(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	s.Crash(100)
	expire := s.killAll()
	expire(1)
	s.create(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{
		{Partition: kafka.TopicPartition{Topic: "kept"}, Replicas: []kafka.BrokerID{1}}}))
	s.Candidate(101).Put(events.Startup{})
	s.must(s.Stabilize())
	s.must(s.Start(1, nil))
	expire(2)
	expire(3)
	if _, code := s.ZK.Tree.Exists(zkserver.Who{}, zkpaths.ReassignPartitions); code != zkserver.NoNode {
		t.Error("the plan was not carried out")
	}
}

// Before protocol version 2.2 a request names no broker epoch, so a restarted broker would obey an old deletion.
func TestRequestsForABrokerAreDroppedWhileItsFailureWaits(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	s.killAll()(1)
	if c := s.Active(); !c.Controller().Gauges().AwaitsWitness || c.Links[1] != nil {
		t.Errorf("the failure waits: %t; the channel to broker 1 is %v", c.Controller().Gauges().AwaitsWitness, c.Links[1])
	}
}

// Kafka's first broker after an outage does a failover, which is followed by a check of the leader balance.
func TestLeadersAreBalancedAfterAnOutage(t *testing.T) {
	s := newSimulated(t, controller.Options{AutoRebalance: true, ImbalanceCheck: time.Hour})
	s.Advance(time.Minute)
	s.must(s.Stabilize())
	expire := s.killAll()
	for id := range kafka.BrokerID(3) {
		expire(id + 1)
	}
	for _, id := range []kafka.BrokerID{2, 1} {
		s.must(s.Start(id, nil))
		s.must(s.Stabilize())
	}
	s.wantAt(s.ZK.Now+5*time.Second, "the balance check", func() bool {
		l, _ := s.Leadership(kafka.TopicPartition{Topic: "kept"})
		return l.Leader == 1
	})
}
