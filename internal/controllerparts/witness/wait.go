package witness

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Brokers asks the brokers. Package dedicated implements it, and says what counts as an answer.
type Brokers interface {
	// Ask puts a new question to the brokers, about partitions that they know. It does not wait.
	Ask(about []kafka.TopicPartition)
	// Witnessed reports whether one of the brokers has reached ZooKeeper since the question. It waits only briefly.
	// After a no, it queues a BrokerChange when the result may have changed. Without brokers it needs no question.
	// absent names the brokers whose failure is in question, unless they have registered again.
	Witnessed(by []kafka.Broker, absent []kafka.BrokerID) bool
	// Withdraw ends the question.
	Withdraw()
	// AllRunning reports whether each of the brokers answers, although they are not registered. It waits only briefly.
	AllRunning([]kafka.BrokerID) bool
}

// Config has what a Wait reads, and where it reports.
type Config struct {
	// Brokers is nil for a controller in a broker, which is its own witness. Nothing is ever held then.
	Brokers Brokers
	State   *statemachine.Context
	// ByHand reports whether a registration was written by hand, so that no process stands behind it.
	ByHand func(kafka.BrokerID) bool

	Problems *problem.Reporter
	Log      logrus.FieldLogger
	// OnWait is called when the present event finds no witness, or is held.
	OnWait func()
}

// Wait is the search for witnesses in one term. Each event must lie between BeginEvent and EndEvent.
type Wait struct {
	cfg Config

	asked bool // the present event has asked a question, which is yet to be withdrawn
	found bool // the present event has its witness
	open  bool // the question has outlasted its event

	// opener names the event that the open question is for, and cleared one that has got its witness. Without that
	// credit, an event would never pass while brokers are slow.
	opener, cleared string

	held    []events.Event // in order
	covered int            // how many of them the controller had seen when it asked the open question

	failures  [][]kafka.Broker // the brokers in memory that are gone, in the order of the events that found them
	failover  bool             // the failover has stopped before its first removal or election
	planWaits bool             // see HoldPlan
}

// New returns a Wait that holds nothing.
func New(cfg Config) *Wait { return &Wait{cfg: cfg} }

// BeginEvent gives an event the witness that was found for it while it was held.
func (w *Wait) BeginEvent(name string) {
	w.asked, w.found = false, w.cleared == name
	if w.found {
		w.cleared = ""
	}
}

// EndEvent withdraws the question of the present event, unless something waits for its answer.
func (w *Wait) EndEvent() {
	if w.asked && !w.open {
		w.cfg.Brokers.Withdraw()
	}
}

// WithdrawEarly is EndEvent for a handler that is about to wait for something else. If it needs a witness later, it
// asks again.
func (w *Wait) WithdrawEarly() {
	w.EndEvent()
	if !w.open {
		w.asked = false
	}
}

// AskEarly starts the question that the present event may need, so that the answer comes while its handler reads.
func (w *Wait) AskEarly() {
	if !w.open && !w.asked && !w.found {
		w.ask()
	}
}

func (w *Wait) ask() {
	if w.cfg.Brokers == nil {
		return
	}
	if about := oldestLedPartitions(w.cfg.State); len(about) > 0 {
		w.cfg.Brokers.Ask(about)
		w.asked = true
	}
}

// find reports whether one of the brokers is a witness. If not, the question stays open. None is needed while no
// broker is registered, if no process stands behind the registrations, or if there are no records to ask about.
func (w *Wait) find(among []kafka.Broker, absent []kafka.BrokerID) bool {
	anyProcess := slices.ContainsFunc(among, func(b kafka.Broker) bool { return !w.cfg.ByHand(b.ID) })
	if w.found || !anyProcess {
		return true
	}
	w.AskEarly()
	noQuestion := !w.asked && !w.open
	if noQuestion || w.cfg.Brokers.Witnessed(among, absent) {
		w.found = true
		return true
	}
	w.open = true
	w.cfg.OnWait()
	return false
}

// Allows reports whether an event may take away replicas' rights to lead. If not, the event is held.
func (w *Wait) Allows(ev events.Event) bool {
	if w.found {
		return true
	}
	if !w.open {
		brokers := w.cfg.State.Brokers()
		if w.find(brokers, nil) {
			return true
		}
		w.opener = ev.Name()
		w.reportSilence(ev.Name()+" waits", brokers)
	}
	w.Hold(ev)
	return false
}

// Hold keeps a batch of events until they are released.
func (w *Wait) Hold(batch ...events.Event) {
	w.held = append(w.held, batch...)
	if w.asked {
		w.covered = len(w.held)
	}
	w.reportHeld(batch[0])
}

// HoldPlan holds /admin/reassign_partitions for another reason than a missing witness. It is released behind the
// events that are in the queue by then.
func (w *Wait) HoldPlan(why, remedy string) {
	w.cfg.Problems.ReportWhile("held plan", problem.Warning("the reassignment waits, because "+why, nil),
		problem.At(zkpaths.ReassignPartitions, problem.Waits, why, remedy), w.HoldsAny)
	w.planWaits = true
	w.reportHeld(events.ZkPartitionReassignment{})
}

// IsOpen reports whether a question has outlasted its event.
func (w *Wait) IsOpen() bool { return w.open }

// HoldsAny reports whether an event waits to be released.
func (w *Wait) HoldsAny() bool { return len(w.held) > 0 || w.planWaits }

// HoldsAll reports whether every event but a BrokerChange must be held, and not only those that need a witness.
func (w *Wait) HoldsAll() bool { return len(w.failures) > 0 || w.failover }

// Released has the events that the controller must queue again.
type Released struct {
	// Covered and then Later go to the front of the queue. They must not share a batch, and so a witness, because
	// Later came after the question.
	Covered, Later []events.Event
	// Plan means that a ZkPartitionReassignment goes to the end of the queue.
	Plan bool
}

// Release gives up the held events, unless they wait for a witness.
func (w *Wait) Release() Released {
	if w.open {
		return Released{}
	}
	r := Released{Covered: w.held[:w.covered], Later: w.held[w.covered:], Plan: w.planWaits}
	w.held, w.covered, w.planWaits = nil, 0, false
	return r
}

// Held returns the held events, which the controller must refuse at the end of its term.
func (w *Wait) Held() []events.Event { return w.held }

// EndTerm withdraws any question. The Wait is of no further use.
func (w *Wait) EndTerm() {
	if w.asked || w.open {
		w.cfg.Brokers.Withdraw()
	}
}

const remedy = "check that the brokers run, and reach ZooKeeper and this controller; " +
	"the wait ends when one answers or outlasts its session timeout, or when all are gone"

// reportSilence reports what is left undone for lack of a witness.
func (w *Wait) reportSilence(undone string, silent []kafka.Broker) {
	reason := undone + ", because no broker has shown that it still reaches ZooKeeper"
	p := problem.Problem{Subject: "the controller", Outcome: problem.Waits, Reason: reason, Remedy: remedy, Brokers: idsOf(silent)}
	w.cfg.Problems.ReportWhile("witness", problem.Warning(reason, logrus.Fields{"silent": p.Brokers}), p, w.IsOpen)
}

// reportHeld reports an event for a watched znode that is held behind the one that lacks a witness.
func (w *Wait) reportHeld(ev events.Event) {
	w.cfg.OnWait()
	if _, watched := ev.(events.Retryable); !watched || !w.open || w.opener == ev.Name() {
		return
	}
	p := problem.Problem{Subject: ev.Name(), Outcome: problem.Waits, Reason: "no broker has shown that it still reaches ZooKeeper", Remedy: remedy}
	w.cfg.Problems.ReportWhile("held "+ev.Name(), problem.Info("event is held", logrus.Fields{"event": ev.Name()}), p, w.HoldsAny)
}

func idsOf(brokers []kafka.Broker) []kafka.BrokerID {
	return slicesx.Map(brokers, func(b kafka.Broker) kafka.BrokerID { return b.ID })
}
