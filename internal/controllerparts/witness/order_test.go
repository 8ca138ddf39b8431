package witness_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// sighting is when the controller first saw something that needs a witness.
type sighting struct {
	seen      bool
	questions int // that had been asked before that event; their answers prove nothing about it
}

// request is an event of a client.
type request struct {
	sighting
	number       int
	needsWitness bool
}

func (*request) Kind() events.Kind { return events.BrokerChangeKind }

// Name is the same for all that need a witness, so that one could take the answer that was meant for another.
func (r *request) Name() string {
	if r.needsWitness {
		return "Shrink"
	}
	return "Harmless"
}

// failure is a group of brokers that one BrokerChange has found gone.
type failure struct {
	sighting
	brokers ids
}

// world plays ZooKeeper and the controller's loop.
type world struct {
	*fixture
	listed []kafka.Broker // the registrations in ZooKeeper
	zxid   int64
	queue  []events.Event
	now    sighting // of the present event

	pending  []*request // that have not passed, in the order of their arrival
	requests int
	failures []failure // that the controller has seen, and not handled
	failover sighting  // seen while the failover waits
	err      error
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

// pass checks the rule: an answer counts only if the question came after the sighting.
func (w *world) pass(what string, s sighting, witnesses int) {
	if witnesses > 0 && w.brokers.proven <= s.questions {
		w.fail("%s has passed without an answer to a later question", what)
	}
}

func (w *world) memoryIsStale() bool { return len(w.failures) > 0 || w.failover.seen }

func (w *world) run(name string, handle func()) {
	w.now = sighting{seen: true, questions: w.brokers.questions}
	w.cfg.Problems.BeginEvent(false)
	w.BeginEvent(name)
	handle()
	w.EndEvent()

	waits := w.memoryIsStale() || len(w.Held()) > 0
	if w.brokers.open != waits || w.IsOpen() != waits {
		w.fail("something waits: %t, but the brokers have a question: %t, and IsOpen is %t", waits, w.brokers.open, w.IsOpen())
	}
	if w.HoldsAll() != w.memoryIsStale() {
		w.fail("HoldsAll is %t", w.HoldsAll())
	}
	if w.brokers.unasked {
		w.fail("an answer was expected without a question")
	}
}

func (w *world) handleNext() {
	ev := w.queue[0]
	w.queue = w.queue[1:]
	w.run(ev.Name(), func() {
		if r, ok := ev.(*request); ok {
			w.handleRequest(r)
		} else {
			w.handleBrokerChange()
		}
	})
}

func (w *world) handleRequest(r *request) {
	if !r.seen {
		r.sighting = w.now
	}
	if w.HoldsAll() {
		w.Hold(r)
		return
	}
	if r.needsWitness {
		if !w.Allows(r) {
			return
		}
		w.pass("a request", r.sighting, len(w.state.BrokerIDs()))
	}
	i := slices.Index(w.pending, r)
	if i < 0 {
		w.fail("request %d has passed twice", r.number)
		return
	}
	if slices.ContainsFunc(w.pending[:i], func(o *request) bool { return o.needsWitness == r.needsWitness }) {
		w.fail("request %d has overtaken another", r.number)
	}
	w.pending = slices.Delete(w.pending, i, i+1)
}

// diff compares memory with ZooKeeper, and notes the failures that are new.
func (w *world) diff() (gone, dead, remaining []kafka.Broker) {
	var further ids
	for _, b := range w.state.Brokers() {
		i := slices.IndexFunc(w.listed, func(l kafka.Broker) bool { return l.ID == b.ID })
		if i >= 0 && w.listed[i].Epoch == b.Epoch {
			remaining = append(remaining, b)
			continue
		}
		gone = append(gone, b)
		if i < 0 {
			dead = append(dead, b)
		}
		if !slices.ContainsFunc(w.failures, func(f failure) bool { return slices.Contains(f.brokers, b.ID) }) {
			further = append(further, b.ID)
		}
	}
	if further != nil {
		w.failures = append(w.failures, failure{w.now, further})
	}
	return gone, dead, remaining
}

func (w *world) handleBrokerChange() {
	hasWaited := w.memoryIsStale()
	w.AskEarly()
	gone, dead, remaining := w.diff()
	w.brokers.by = nil
	v := w.CheckBrokerChange(gone, dead, remaining)
	w.queue = slices.Concat(v.Released.Covered, v.Released.Later, w.queue)

	absent := idsOf(dead)
	if w.failover.seen {
		absent = append(absent, absentAtFailover)
	}
	if b := &w.brokers; b.by != nil && (!slices.Equal(b.by, idsOf(remaining)) || !slices.Equal(b.absent, absent)) {
		w.fail("brokers %v were asked about %v, want %v about %v", b.by, b.absent, idsOf(remaining), absent)
	}
	if v.Waits {
		if !w.memoryIsStale() || len(remaining) == 0 || w.brokers.answered {
			w.fail("a BrokerChange waits for nothing")
		}
		if v.FailuresFirst != nil {
			w.fail("a BrokerChange that waits is given failures to handle")
		}
		return
	}

	for _, f := range w.failures {
		w.pass("a failure", f.sighting, len(remaining))
	}
	if w.failover.seen {
		w.pass("the failover", w.failover, len(remaining))
	}
	w.checkOrder(v.FailuresFirst, hasWaited, gone, remaining)
	w.ResumeFailover()
	w.failures, w.failover = nil, sighting{}
	for _, b := range gone {
		w.state.RemoveBroker(b.ID)
	}
	for _, b := range w.listed {
		w.state.SetBroker(b)
	}
}

// checkOrder checks the groups in which the controller is to handle the failures (docs/running.md#the-witness).
func (w *world) checkOrder(inOrder [][]kafka.Broker, hasWaited bool, gone, remaining []kafka.Broker) {
	var want []ids
	switch {
	case len(remaining) == 0 || w.failover.seen:
		want = []ids{idsOf(gone)}
	case hasWaited:
		want = slicesx.Map(w.failures, func(f failure) ids { return f.brokers })
	}
	got := slicesx.Map(inOrder, idsOf)
	if (inOrder == nil) != (want == nil) || !slices.EqualFunc(got, want, slices.Equal) {
		w.fail("FailuresFirst is %v, want %v", got, want)
	}
}

// arrive queues an event and handles the first one. That is an earlier one if an answer or a release has left some.
func (w *world) arrive(ev events.Event) {
	w.queue = append(w.queue, ev)
	w.handleNext()
}

func (w *world) request(needsWitness bool) {
	w.requests++
	r := &request{number: w.requests, needsWitness: needsWitness}
	w.pending = append(w.pending, r)
	w.arrive(r)
}

func (w *world) awaitsAnswer() bool { return w.brokers.open && !w.brokers.answered }

func (w *world) answer() {
	w.brokers.answered = true
	w.queue = append(w.queue, events.BrokerChange{})
}

// settle answers every question, but never while its handler waits. Everything must pass all the same.
func (w *world) settle() {
	w.brokers.prompt = false
	for range 40 {
		if len(w.queue) > 0 {
			w.handleNext()
		} else if w.awaitsAnswer() {
			w.answer()
		}
	}
	w.cfg.Problems.EndEvent()
	if len(w.pending) > 0 || w.memoryIsStale() || w.brokers.open || w.HoldsAny() || w.cfg.Problems.AnyOpen() {
		w.fail("something still waits, or is still reported as waiting")
	}
}

type step struct {
	name     string
	possible func(*world) bool
	take     func(*world)
}

func always(*world) bool { return true }

var steps = []step{
	{"request", always, func(w *world) { w.request(true) }},
	{"harmless request", (*world).memoryIsStale, func(w *world) { w.request(false) }},
	{"death", func(w *world) bool { return len(w.listed) > 0 }, func(w *world) {
		w.listed = w.listed[1:]
		w.arrive(events.BrokerChange{})
	}},
	{"broker 1 registers again", always, func(w *world) {
		w.zxid++
		w.listed = slicesx.Filter(w.listed, func(b kafka.Broker) bool { return b.ID != 1 })
		w.listed = append(w.listed, kafka.Broker{ID: 1, Epoch: w.zxid})
		w.arrive(events.BrokerChange{})
	}},
	{"late answer", (*world).awaitsAnswer, (*world).answer},
	{"next event", func(w *world) bool { return len(w.queue) > 0 }, (*world).handleNext},
	{"brokers become prompt", func(w *world) bool { return !w.brokers.prompt }, func(w *world) { w.brokers.prompt = true }},
}

const absentAtFailover kafka.BrokerID = 4

func TestEverythingPassesInOrderAndOnlyWithAWitness(t *testing.T) {
	t.Parallel()
	for _, start := range []struct {
		name  string
		depth int
		make  func(*world)
	}{
		{"a quiet cluster", 5, func(*world) {}},
		{"a failover that finds a member absent", 4, func(w *world) {
			w.addPartition("t", 1, absentAtFailover, 3)
			w.run("Startup", func() {
				w.CheckFailover()
				w.failover = w.now
			})
		}},
	} {
		for path := range choices.All() {
			w := &world{fixture: newFixture(), listed: brokers(1, 2, 3)}
			start.make(w)
			var names []string
			for range start.depth {
				possible := slicesx.Filter(steps, func(s step) bool { return s.possible(w) })
				s := possible[path.Pick(len(possible))]
				names = append(names, s.name)
				s.take(w)
			}
			w.settle()
			if w.err != nil {
				t.Fatalf("%s, then %q: %v", start.name, names, w.err)
			}
		}
	}
}
