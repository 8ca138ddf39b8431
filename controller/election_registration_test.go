package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// A registered controller stands still while another is elected. When it wakes, it deletes its
// registration, but not one that a new process with its id has made meanwhile.
func TestDeposedControllerDeletesOnlyItsOwnRegistration(t *testing.T) {
	for _, replaced := range []bool{false, true} {
		s := newSimulated(t, controller.Options{Register: true, Self: new(sim.Registration(100).Broker)})
		exists := func(path string) bool {
			_, _, code := s.ZK.Tree.GetData(zkserver.Who{}, path)
			return code != zkserver.NoNode
		}
		remove := func(path string) { s.ZK.Write(s.Admin, zkserver.Op{Kind: zkserver.OpDelete, Path: path, Version: -1}) }
		deposed, path := s.Candidate(100), zkpaths.BrokerPath(100)
		deposed.Paused = true
		remove(zkpaths.Controller)
		successor := s.Candidate(101)
		successor.Put(events.Startup{})
		s.must(s.Settle())
		if !successor.Active() || !exists(path) || successor.Links[100] != nil {
			t.Fatalf("the successor is active: %t, and takes the other for a broker: %t; that one is registered: %t",
				successor.Active(), successor.Links[100] != nil, exists(path))
		}
		if replaced {
			remove(path)
			s.create(path, registration.ControllerRegistration(sim.Registration(102)))
		}
		deposed.Paused = false
		s.must(s.Settle())
		if deposed.Active() || exists(path) != replaced || !exists(zkpaths.BrokerPath(101)) {
			t.Errorf("replaced=%t: the deposed controller is active: %t; %s exists: %t; the successor is registered: %t",
				replaced, deposed.Active(), path, exists(path), exists(zkpaths.BrokerPath(101)))
		}
	}
}
