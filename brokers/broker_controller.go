package brokers

import "github.com/zkcontroller/zkcontroller/kafka"

// For its own requests, a broker must know where the controller is, and by which epoch that knows the broker.

// brokerEpochs tell this process from earlier ones of the same broker.
type brokerEpochs struct {
	zooKeeper int64 // the czxid of the last registration
	kraft     int64 // assigned by the KRaft quorum, or kafka.NoBrokerEpoch
}

// towards returns the epoch by which a KRaft controller, or else a ZooKeeper-mode one, knows this broker.
func (e *brokerEpochs) towards(kraft bool) int64 {
	if kraft {
		return e.kraft
	}
	return e.zooKeeper
}

// controller returns the controller from the metadata cache, and whether a request can be addressed to it.
// A KRaft controller needs no address, since the ControllerClient finds the leader of the quorum.
func (b *Broker) controller() (kafka.Broker, bool) {
	id, c, listed := b.cache.Controller()
	if b.cache.KRaft() {
		return kafka.Broker{ID: id}, true
	}
	if !listed {
		return c, false
	}
	_, ok := c.Endpoint(b.opts.InterBrokerListener)
	return c, ok
}

// reachableController is like controller, but also returns false if a fault has cut the broker off from it.
func (b *Broker) reachableController() (kafka.Broker, bool) {
	controller, ok := b.controller()
	return controller, ok && !b.cutFromController(controller.ID)
}
