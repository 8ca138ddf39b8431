package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kafka's controller knows delete.topic.enable from its broker, and then deletes the topic or only its marker
// (spec/controller.md §7.6). Ours must do neither until a broker has answered.
func TestMarkerWaitsForTheDeletionSetting(t *testing.T) {
	s := newScripted(t)
	marker := zkpaths.DeleteTopicPath("gone")
	s.handle(controller.Clearance{Version: kafka.V3_9IV0, HoldDeletions: true})
	s.create(marker, nil)
	s.must(s.Stabilize())
	if s.deleted() || !s.exists(marker) {
		t.Fatalf("before the answer, the topic is deleted: %t; the marker exists: %t", s.deleted(), s.exists(marker))
	}
	s.handle(controller.Clearance{Version: kafka.V3_9IV0, DeleteTopics: true})
	if !s.deleted() {
		t.Error("after the answer, the topic is not deleted")
	}
}
