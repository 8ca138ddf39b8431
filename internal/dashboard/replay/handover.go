package replay

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A cluster in one process moves the controller out of a broker before a fault hits that broker (docs/adr/0013). The
// fault's note comes first all the same, because it is the cause. Told in that order, a dead broker would answer the
// new controller. So such a fault has two moments: the handover where the note is, and the fault itself after it.

// movesController has the operations that begin with a handover.
var movesController = []string{"kill", "crash", "stop", "bounce", "expire-session", "cut-zookeeper", "refuse", "freeze"}

// withHandovers adds the second moment of those faults. controller is the one before the first moment.
func withHandovers(all []entry, controller kafka.BrokerID) []entry {
	for i := 0; i < len(all); i++ {
		m := all[i]
		if m.TookOver {
			controller = m.Controller
		}
		if m.Fault == nil || !slices.Contains(movesController, m.Fault.Op) || !slices.Contains(m.Brokers, controller) {
			continue
		}
		if n := handoverLength(controller, all[i+1:]); n > 0 {
			all[i].handsOver = true
			all = slices.Insert(all, i+1+n, m)
		}
	}
	return all
}

// handoverLength returns how many of the moments after a fault came before it hit: up to the takeover, and the broker's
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

func (t *builder) explainHandover(id kafka.BrokerID) {
	t.step(action{kind: stepHandsOver, brokers: []kafka.BrokerID{id}},
		"Broker %d is the controller, and hands that role over before the fault hits. In Kafka, %s and %s vanish together, when its session ends",
		id, zkpaths.Controller, zkpaths.BrokerPath(id))
}
