package sim

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// powerOff ends a broker and its candidate, but not their session. The registration stays until expire is called.
func (w *World) powerOff(id kafka.BrokerID) (expire func()) {
	b := w.Brokers[id]
	session := b.Session
	w.removeCandidate(id)
	w.check.sessionLost(b)
	b.Session, w.unpowered[id] = 0, true
	return func() {
		delete(w.unpowered, id)
		w.ZK.EndSession(session)
	}
}

// prober tells a controller that is no broker whether registered brokers are alive.
type prober struct{ *World }

func (p prober) AnyAlive(brokers []kafka.Broker) bool {
	return slices.ContainsFunc(brokers, func(b kafka.Broker) bool { return !p.unpowered[b.ID] })
}

// keepsISR checks I-23: without a registered broker, a controller takes no replica out of an ISR for having failed.
// Other events may have been queued while there was a broker.
func (c *checker) keepsISR(by *Candidate, tp kafka.TopicPartition, was, now kafka.Leadership) {
	if kind := by.handling.Kind(); kind != events.BrokerChangeKind && kind != events.ControllerChangeKind {
		return
	}
	registered := func(id kafka.BrokerID) bool { return c.w.exists(zkpaths.BrokerPath(id)) }
	if slices.ContainsFunc(ids(c.w.Brokers), registered) || by.ctrl.State().Queued(tp.Topic) {
		return
	}
	p := by.ctrl.State().Partition(tp)
	for _, id := range kafka.Without(was.ISR, now.ISR) {
		if p != nil && slices.Contains(p.Assignment.Replicas, id) {
			c.fail("I-23: %s: %d leaves the ISR %v while no broker is registered", tp, id, was.ISR)
		}
	}
}
