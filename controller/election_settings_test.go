package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A controller that takes deletions for disabled would remove the marker.
func TestFailoverKeepsAMarkerUntilTheDeletionSettingIsKnown(t *testing.T) {
	s := newScripted(t)
	marker := zkpaths.DeleteTopicPath("gone")
	s.Options.Preflight = func() {}
	c := s.replaceController()
	s.create(marker, nil)
	c.Put(controller.Clearance{Version: kafka.V3_9IV0, HoldDeletions: true})
	s.must(s.Stabilize())
	if s.deleted() || !s.exists(marker) {
		t.Fatalf("before the answer, the topic is deleted: %t; the marker exists: %t", s.deleted(), s.exists(marker))
	}
	s.handle(controller.Clearance{Version: kafka.V3_9IV0, DeleteTopics: true})
	if !s.deleted() {
		t.Error("after the answer, the topic is not deleted")
	}
}

// Two partitions are moving to broker 4, which is out of sync when all other brokers die. Each then elects it uncleanly:
//   - kept-0, because its topic's setting changes. As in Kafka, that ends no reassignment (spec/controller.md §7.14).
//   - gone-0, because a dedicated controller learns the brokers' default late. Kafka's controller knows the default, so
//     it would elect broker 4 when that starts, and end the reassignment. Ours must end it too, and leave kept-0 moving.
func TestLateUncleanElectionOfADedicatedControllerEndsOnlyItsOwnReassignment(t *testing.T) {
	s := newScripted(t)
	s.Options.Dedicated = true
	s.failOver()
	s.startInTurn(4)
	s.Lagging[4] = true
	s.create(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{
		{Partition: gone0, Replicas: []kafka.BrokerID{4}}, {Partition: kept0, Replicas: []kafka.BrokerID{4}}}))
	s.must(s.Stabilize())
	s.killInTurn(3, 2, 1)
	allow := func(path string, ev events.Event) {
		s.create(path, []byte(`{"version":1,"config":{"unclean.leader.election.enable":"true"}}`))
		s.Active().Put(ev)
		s.must(s.Settle()) // the new leader does not report its recovery, which could end the reassignment too
	}
	allow(zkpaths.TopicConfigPath("kept"), events.TopicUncleanElectionEnabled{Topic: "kept"})
	s.wantState("after the topic's setting", kept0, 4, 4)

	allow(zkpaths.EntityConfigPath("brokers/<default>"), events.UncleanElectionEnabled{})
	s.wantReplicasOfGone("after the default", 4)
	if !s.Active().Controller().State().Partition(kept0).Assignment.Reassigning() {
		t.Errorf("the reassignment of %s has ended too", kept0)
	}
}

// The state machines are built before the brokers report their version. Kafka's failover takes absent brokers out of
// ISRs only from 2.3 on.
func TestFailoverFollowsTheVersionAdoptedOnStandby(t *testing.T) {
	s := newScripted(t)
	s.createTopic("other", 1, 2)
	s.Options.Preflight = func() {}
	c := s.replaceController()
	s.Kill(1)
	s.Kill(2)
	c.Put(controller.Clearance{Version: kafka.V2_2IV0})
	s.must(s.Stabilize())
	s.wantState("after the failover", kafka.TopicPartition{Topic: "other"}, 1, 1, 2)
}
