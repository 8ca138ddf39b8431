package brokers_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The controller's broker is also a peer and a follower. Faults on those roles do not hold its requests.
func TestControllersRequestsWaitOnlyForItsOwnCut(t *testing.T) {
	role, itsBroker := new(kafka.BrokerID(1000)), new(fromController.ControllerID)
	for _, other := range [][2]brokers.FaultRequest{
		{{Op: "cut", Peer: itsBroker}, {Op: "mend", Peer: itsBroker}},
		{{Op: "pause", Follower: itsBroker}, {Op: "resume", Follower: itsBroker}},
	} {
		s := newStepper[brokers.Announce](t, brokers.Options{Version: kafka.V3_9IV0, ControllerPeer: role})
		apply := func(requests ...brokers.FaultRequest) {
			for _, r := range requests {
				s.step(brokers.Fault{Request: r})
			}
		}
		begin, end, answers := other[0], other[1], 0
		apply(brokers.FaultRequest{Op: "cut", Peer: role})
		s.step(brokers.Control{Request: &control.UpdateMetadataRequest{Header: fromController, Metadata: &control.Metadata{}},
			Reply: func(control.Response) { answers++ }})
		apply(begin, end, begin)
		if answers != 0 {
			t.Errorf("%s has let a request through the cut from the controller", end.Op)
		}
		apply(brokers.FaultRequest{Op: "mend", Peer: role})
		if answers != 1 {
			t.Errorf("beside %s, the controller has %d answers after its cut has ended, want 1", begin.Op, answers)
		}
	}
}
