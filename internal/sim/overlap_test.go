package sim

import (
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// anyOperation returns something that a user can do to a partition or its topic.
func (c *chaos) anyOperation() func(kafka.TopicPartition) {
	all := []func(kafka.TopicPartition){c.reassignByZnode, c.reassignByRequest, c.reassignByRequest, c.cancelAll, c.deleteTopic, c.elect, c.addPartition}
	return all[c.rng.Intn(len(all))]
}

// overlap begins a second operation on a topic while the first waits for a broker that is down, does not catch up,
// or receives no requests. The controller may change meanwhile, and the obstacle may outlast this action.
func (c *chaos) overlap(tp kafka.TopicPartition) {
	id := c.broker()
	var lift func(kafka.BrokerID)
	switch c.rng.Intn(4) {
	case 0:
		c.die(id)
		lift = c.start
	case 1:
		c.lag(id)
		lift = c.lag
	default:
		c.mute(id)
		lift = c.mute
	}
	for range 2 {
		if c.w.exists(zkpaths.TopicPath(tp.Topic)) {
			c.anyOperation()(tp)
		}
		if c.rng.Intn(3) == 0 {
			c.someSteps()
		} else {
			c.must(c.w.Stabilize())
		}
		if c.rng.Intn(6) == 0 {
			c.depose()
		}
	}
	if c.rng.Intn(4) > 0 {
		lift(id)
	}
}

// mute begins or ends a time in which requests to a broker wait.
func (c *chaos) mute(id kafka.BrokerID) {
	c.w.Mute[id] = !c.w.Mute[id]
	c.tell("requests to %d wait: %v", id, c.w.Mute[id])
}
