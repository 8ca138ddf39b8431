package cluster

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ownBrokers takes the place of dedicated.Liveness for the reserve of a Cluster, whose brokers are in the same process.
type ownBrokers struct{ *Cluster }

// AnyAlive is called by the controller. A broker that has crashed does not return with the same registration, so no
// answer can come late.
func (c ownBrokers) AnyAlive(remaining []kafka.Broker) bool {
	return slices.ContainsFunc(remaining, func(b kafka.Broker) bool {
		i := slices.IndexFunc(c.brokers.nodes(), func(e *brokerNode) bool { return e.node.ID() == b.ID })
		if i < 0 {
			return true
		}
		standing, _ := c.brokers.nodes()[i].node.Standing()
		return standing == brokers.Registered
	})
}

// onlyCrashed reports whether brokers are registered, and all of them have crashed. The reserve then waits for
// their sessions to end.
func (c ownBrokers) onlyCrashed() bool {
	var registered []kafka.Broker
	for _, e := range c.brokers.nodes() {
		if id := e.node.ID(); Inside(c).SessionOf(id) != 0 {
			registered = append(registered, kafka.Broker{ID: id})
		}
	}
	return len(registered) > 0 && !c.AnyAlive(registered)
}
