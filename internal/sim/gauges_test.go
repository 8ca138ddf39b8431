package sim

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Operators are paged on this gauge. A new controller does not know that the deletion has started.
func TestPartitionsBeingDeletedAreNotOfflineAfterAFailover(t *testing.T) {
	c := newChaos(t, 1, controller.Options{Version: kafka.V3_9IV0, DeleteTopics: true})
	for id := kafka.BrokerID(1); id <= 2; id++ {
		c.must(c.w.Start(id, nil))
	}
	c.writeTopic("gone", []kafka.BrokerID{2}, []kafka.BrokerID{2, 1}, []kafka.BrokerID{1, 2})
	c.writeTopic("kept", []kafka.BrokerID{2})
	for _, id := range []kafka.BrokerID{101, 102} {
		c.w.Candidate(id).Put(events.Startup{})
		c.stabilize()
	}
	c.w.Crash(2)
	c.put(zkpaths.DeleteTopicPath("gone"), nil)
	c.stabilize()
	for _, id := range []kafka.BrokerID{101, 102} {
		if g := c.w.Candidate(id).Controller().State().Gauges(); g.OfflinePartitions != 1 || g.TopicsToDelete != 1 {
			t.Errorf("controller %d, with only kept-0 offline: %+v", id, g)
		}
		c.w.Crash(id)
		c.stabilize()
	}
}
