package controller

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// witnessWorld plays the brokers and the loop around the controller's search for a witness. Time counts its steps.
// Requests are numbered in the order of their arrival.
type witnessWorld struct {
	*Controller
	events *Queue
	now    int

	askedAt  int  // the last question
	open     bool // it has not been withdrawn
	answered bool // the present question
	prompt   bool // a broker answers while the loop waits
	watching bool // a late answer is awaited
	listed   []kafka.Broker

	requests, passed int
	seenAt           map[any]int // when the controller first saw a request, or the failure of a broker
	wrong            []string
}

func (w *witnessWorld) Ask([]kafka.TopicPartition) {
	w.askedAt, w.open, w.answered, w.watching = w.now, true, false, false
}

func (w *witnessWorld) Withdraw()                      { w.open, w.watching = false, false }
func (*witnessWorld) AllRunning([]kafka.BrokerID) bool { return false }

func (w *witnessWorld) Witnessed([]kafka.Broker, []kafka.BrokerID) bool {
	if !w.open {
		w.wrong = append(w.wrong, "an answer was expected without a question")
	}
	w.answered = w.answered || w.prompt
	w.watching = !w.answered
	return w.answered
}

func newWitnessWorld(log logrus.FieldLogger) *witnessWorld {
	w := &witnessWorld{events: NewQueue(nil), listed: []kafka.Broker{{ID: 1}, {ID: 2}, {ID: 3}}, seenAt: map[any]int{}}
	o := Options{Now: time.Now}
	o.Witnesses = w
	w.Controller = New(o, nil, nil, nil, w.events, log)
	w.addBrokers(w.listed)
	w.state.SetAssignment(w.state.AddTopic("t"), 0, kafka.ReplicaAssignment{}).SetLeadership(kafka.Leadership{})
	return w
}

// see notes the first sight of something that needs a witness.
func (w *witnessWorld) see(what any) {
	if w.seenAt[what] == 0 {
		w.seenAt[what] = w.now
	}
}

// pass checks that the last question was asked after the controller had seen what passes.
func (w *witnessWorld) pass(what any) {
	if len(w.listed) > 0 && w.askedAt < w.seenAt[what] {
		w.wrong = append(w.wrong, fmt.Sprintf("%T %v has passed on the answer to an earlier question", what, what))
	}
}

func numberOf(request events.Event) int {
	if e, ok := request.(events.AlterPartition); ok {
		return int(e.Broker)
	}
	return int(request.(events.ElectLeaders).Partitions[0].Partition)
}

// handleNext does what the handlers do about the witness.
func (w *witnessWorld) handleNext() {
	batch, _ := w.events.TryNext()
	w.witness.BeginEvent(batch[0].Name())
	defer w.witness.EndEvent()
	if _, ok := batch[0].(events.BrokerChange); ok {
		w.handleBrokerChange()
		return
	}
	for _, ev := range batch {
		n := numberOf(ev)
		w.see(n)
		switch {
		case w.witness.HoldsAll():
			w.witness.Hold(ev)
		case w.witness.Allows(ev):
			w.pass(n)
			w.passed++
			if n != w.passed && len(w.listed) > 0 {
				w.wrong = append(w.wrong, fmt.Sprintf("request %d has overtaken another", n))
			}
		}
	}
}

func (w *witnessWorld) handleBrokerChange() {
	w.witness.AskEarly()
	known := w.state.Brokers()
	gone := known[:len(known)-len(w.listed)]
	for _, b := range gone {
		w.see(b.ID)
	}
	verdict := w.witness.CheckBrokerChange(gone, gone, w.listed)
	w.requeue(verdict.Released)
	if verdict.Waits {
		return
	}
	for _, b := range gone {
		w.state.RemoveBroker(b.ID)
		w.pass(b.ID)
	}
}

func (w *witnessWorld) answerLate() {
	w.answered, w.watching = true, false
	w.events.Put(events.BrokerChange{})
}

// settle lets every question have a late answer. Nothing may be left waiting.
func (w *witnessWorld) settle() {
	for range 100 {
		w.now++
		if w.events.Len() > 0 {
			w.handleNext()
		} else if w.watching {
			w.answerLate()
		}
	}
	if w.passed < w.requests || len(w.state.Brokers()) != len(w.listed) || w.open {
		w.wrong = append(w.wrong, "something still waits")
	}
}

func (w *witnessWorld) mayRequest() bool { return w.requests < 3 }
func (w *witnessWorld) mayHandle() bool  { return w.events.Len() > 0 }

var witnessSteps = []struct {
	name     string
	possible func(*witnessWorld) bool
	take     func(*witnessWorld)
}{
	{"ISR change", (*witnessWorld).mayRequest, func(w *witnessWorld) { // these share a batch
		w.requests++
		w.events.Put(events.AlterPartition{Broker: kafka.BrokerID(w.requests)})
	}},
	{"election", (*witnessWorld).mayRequest, func(w *witnessWorld) {
		w.requests++
		w.events.Put(events.ElectLeaders{Partitions: []kafka.TopicPartition{{Partition: int32(w.requests)}}})
	}},
	{"death", func(w *witnessWorld) bool { return len(w.listed) > 0 }, func(w *witnessWorld) {
		w.listed = w.listed[1:]
		w.events.Put(events.BrokerChange{})
	}},
	{"late answer", func(w *witnessWorld) bool { return w.watching }, (*witnessWorld).answerLate},
	{"event", (*witnessWorld).mayHandle, (*witnessWorld).handleNext},
	{"event with a prompt answer", (*witnessWorld).mayHandle, func(w *witnessWorld) {
		w.prompt = true
		w.handleNext()
		w.prompt = false
	}},
}

// In every order of up to seven steps, each request and failure passes, in its turn and with a witness of its own.
func TestHeldEventsKeepTheirOrderAndTheirWitness(t *testing.T) {
	t.Parallel()
	const longest = 7
	log := logging.Discard(logrus.PanicLevel)
	for orders := [][]int{nil}; len(orders) > 0; orders = orders[1:] {
		order, w := orders[0], newWitnessWorld(log)
		var names []string
		for _, i := range order {
			w.now++
			witnessSteps[i].take(w)
			names = append(names, witnessSteps[i].name)
		}
		for i, step := range witnessSteps {
			if len(order) < longest && step.possible(w) {
				orders = append(orders, append(slices.Clip(order), i))
			}
		}
		w.settle()
		if w.wrong != nil {
			t.Fatalf("after %q: %s", names, w.wrong[0])
		}
	}
}
