package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The new leader drops the old one before the controller does. The controller then raises the leader epoch once more,
// so that the old replica can be deleted. A leader that is not told of this cannot write its ISR any more.
func TestLeaderThatShrinksFirstCanChangeItsISRLater(t *testing.T) {
	s, err := scenario.New([]string{"version=2.6", "empty"})
	if err != nil {
		t.Fatal(err)
	}
	w := s.World()
	active := w.Active()
	t0 := kafka.TopicPartition{Topic: "t"}
	shrunk := false
	// A script cannot act between two writes of one event.
	active.Store.Before = func(sim.Step) {
		if state, _ := w.Leadership(t0); !shrunk && state.Leader == 2 {
			for w.Deliver(active.ID, 2) {
			}
			shrunk = w.ChangeISR(w.Brokers[2], t0, []kafka.BrokerID{2, 3})
		}
	}
	out, err := s.Play("topic t 0=1\nreassign t-0=2,3\ncatchup")
	if out != "" || err != nil || !shrunk {
		t.Fatalf("the move prints %q and ends with %v; the leader has shrunk its ISR: %t", out, err, shrunk)
	}
	if w.Brokers[1].Hosted[t0] != nil {
		t.Error("broker 1 keeps its old replica")
	}
	if !w.ChangeISR(w.Brokers[2], t0, []kafka.BrokerID{2}) {
		t.Errorf("the leader cannot drop a follower: %v", w.CheckAtRest())
	}
}
