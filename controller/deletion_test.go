package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/controller/internal/deletion"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Broker 3 has no replica of the second topic, so its silence may delay that deletion, but not block it. Both deletions
// share one timer, which first fires when nothing is overdue, and must then start again.
func TestSecondDeletionOutwaitsASilentBroker(t *testing.T) {
	s := newSimulated(t, controller.Options{})
	wait := func(halves int) {
		for range halves {
			s.must(s.Settle())
			s.Advance(deletion.MetadataPatience / 2)
		}
		s.must(s.Settle())
	}
	secondExists := func() bool {
		_, exists := s.Leadership(kafka.TopicPartition{Topic: "second"})
		return exists
	}
	s.createTopic("second", 1, 2)
	s.create(zkpaths.DeleteTopicPath("gone"), nil)
	wait(1)

	s.Mute[3] = true
	s.create(zkpaths.DeleteTopicPath("second"), nil)
	wait(1)
	if !secondExists() {
		t.Fatal("the second deletion has not waited for broker 3")
	}
	wait(2)
	if secondExists() {
		t.Error("the second deletion still waits for broker 3")
	}
}
