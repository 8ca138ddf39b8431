package sim

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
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

// witnesses tells a controller that is no broker whether registered brokers have a living session. Nobody answers
// late, and nobody runs without being registered.
type witnesses struct{ *World }

func (witnesses) Ask([]kafka.TopicPartition)       {}
func (witnesses) Withdraw()                        {}
func (witnesses) AllRunning([]kafka.BrokerID) bool { return false }

func (w witnesses) Witnessed(by []kafka.Broker, _ []kafka.BrokerID) bool {
	return slices.ContainsFunc(by, func(b kafka.Broker) bool { return w.Brokers[b.ID] == nil || w.up(b.ID) })
}

// keepsISR checks I-23: without a registered broker, a controller takes no replica out of an ISR for having failed.
// Other events may have been queued while there was a broker.
func (c *checker) keepsISR(by *Candidate, tp kafka.TopicPartition, was, now kafka.Leadership) {
	if by.handling == nil {
		return // a leader has written with the session of a candidate that has yet to start
	}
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

// rights are the replicas that could lead each partition, cleanly and otherwise.
type rights struct {
	isrs, replicas map[kafka.TopicPartition][]kafka.BrokerID
	known          []kafka.Broker // to the controller
}

// rightsAtRisk returns what an event must not take away (I-24), or nil if a broker is alive or has caused the event.
// Replicas that a reassignment adds are left out, since users may cancel that.
func (c *checker) rightsAtRisk(by *Candidate) *rights {
	switch by.handling.(type) {
	case events.AlterPartition, events.ControlledShutdown, events.ISRChangeNotification, events.PartitionReassignmentISRChange,
		events.LeaderAndISRResponse, events.LogDirEvent:
		return nil
	}
	if c.w.Brokers[by.ID] != nil || slices.ContainsFunc(ids(c.w.Brokers), c.w.up) {
		return nil
	}
	r := &rights{map[kafka.TopicPartition][]kafka.BrokerID{}, map[kafka.TopicPartition][]kafka.BrokerID{}, by.ctrl.State().Brokers()}
	for tp, a := range c.w.assignments() {
		kept := a.Original()
		if p := by.ctrl.State().Partition(tp); p != nil { // the znode may have yet to show the end of a reassignment
			kept = slicesx.Filter(kept, func(id kafka.BrokerID) bool { return slices.Contains(p.Assignment.Original(), id) })
		}
		r.isrs[tp], r.replicas[tp] = c.states[tp].ISR, kept
	}
	return r
}

// keepsRights checks I-24: once the last broker has died or lost its session, a controller takes away no replica's
// right to lead on its own initiative. A BrokerChange may act on a new registration, which was alive when it was made.
func (c *checker) keepsRights(by *Candidate, before *rights) {
	state := by.ctrl.State()
	if before == nil {
		return
	}
	newlyRegistered := func(b kafka.Broker) bool {
		return !slices.ContainsFunc(before.known, func(known kafka.Broker) bool { return known.Epoch == b.Epoch })
	}
	if by.handling.Kind() == events.BrokerChangeKind && slices.ContainsFunc(state.Brokers(), newlyRegistered) {
		return
	}
	for _, tp := range slices.SortedFunc(maps.Keys(before.isrs), kafka.TopicPartition.Compare) {
		p := state.Partition(tp)
		if p == nil || state.Queued(tp.Topic) {
			continue
		}
		members := slicesx.Filter(before.isrs[tp], func(id kafka.BrokerID) bool { return slices.Contains(before.replicas[tp], id) })
		if lost := slices.Concat(kafka.Without(members, c.states[tp].ISR), kafka.Without(before.replicas[tp], p.Assignment.Replicas)); len(lost) > 0 {
			c.fail("I-24: %s: %s takes the right to lead from %v while no broker is alive", tp, by.handling.Name(), lost)
		}
	}
}
