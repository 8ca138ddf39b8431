package replay

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A cluster in one process moves the controller out of a broker before a fault hits that broker
// (DESIGN.md#test-clusters). The fault's note comes first all the same, because it is the cause. Told in that order, a
// dead broker would answer the new controller. So such a fault has two entries: one step for the whole handover, and
// then the fault itself.

// movesController has the operations that begin with a handover.
var movesController = []string{"kill", "crash", "stop", "bounce", "expire-session", "cut-zookeeper", "refuse", "freeze"}

// withHandovers adds the second entry of those faults. controller is the one before the first entry, and asked is an
// event that must keep its steps.
func withHandovers(all []entry, controller kafka.BrokerID, asked uint64) []entry {
	for i := 0; i < len(all); i++ {
		m := all[i]
		if m.TookOver {
			controller = m.Controller
		}
		if m.Fault == nil || !slices.Contains(movesController, m.Fault.Op) || !slices.Contains(m.Brokers, controller) {
			continue
		}
		n := handoverLength(controller, all[i+1:])
		if n == 0 {
			continue
		}
		all[i].handsOver, all[i].oldController = true, controller
		handover := all[i : i+1+n]
		for _, later := range handover {
			if later.TookOver {
				controller = later.Controller
			}
		}
		fold(handover, asked)
		all = slices.Insert(all, i+1+n, m)
		i += 1 + n
	}
	return all
}

// fold takes the steps from the events of a handover, and puts its first entry last, so that this draws their result.
// It leaves them alone if the reader has asked for one of them, or if one has done more than to hand over.
func fold(handover []entry, asked uint64) {
	first, rest := handover[0], handover[1:]
	for _, m := range rest {
		doesMore := m.shown && (len(m.changes)+len(m.Problems) > 0 || m.ofLeader() || m.IsNote())
		if doesMore || m.RingSeq == asked {
			return
		}
	}
	for _, m := range rest {
		m.shown = false
	}
	copy(handover, rest)
	handover[len(rest)] = first
}

// handoverLength returns how many of the entries after a fault came before it hit: up to the takeover, and the broker's
// answers to that. It is 0 if the broker had left by the takeover, as it has in a process of its own.
func handoverLength(id kafka.BrokerID, later []entry) (n int) {
	for i, m := range later {
		left, _ := m.BrokerChanges()
		ownDoing := (m.IsAnswer() || m.ofLeader()) && slices.Contains(m.Brokers, id)
		switch {
		case m.Name == timeline.FaultEvent, slices.Contains(left, id):
			return n
		case n > 0 && (m.Subject() == "broker" || m.Time.Sub(later[n-1].Time) > together):
			return n
		case n == 0 && m.TookOver, n > 0 && ownDoing:
			n = i + 1
		}
	}
	return n
}

func (t *builder) explainHandover(old kafka.BrokerID) {
	a, successor := action{kind: stepHandsOver, brokers: []kafka.BrokerID{old}}, "another"
	if folded := t.controller != old; folded {
		a.written = []string{t.usePath(zkpaths.Controller), t.usePath(zkpaths.ControllerEpoch)}
		successor = timeline.ControllerText(t.controller)
	}
	t.step(a, "Broker %d is the controller, so %s takes over before the fault hits. In Kafka, %s and %s vanish together, when its session ends",
		old, successor, zkpaths.Controller, zkpaths.BrokerPath(old))
}
