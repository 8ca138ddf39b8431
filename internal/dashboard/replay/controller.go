package replay

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// maxProblems is how many problems of an event get a step.
const maxProblems = 3

// stopAndDelete labels a StopReplica request that deletes replicas.
const stopAndDelete = "StopReplica (delete)"

// handle tells an event of the controller: its cause, its rows, the other partitions, and how it ended.
func (t *builder) handle(e *event) {
	t.begin(e)
	if e.Deduced() {
		t.explainDeduced(e)
		return
	}
	if e.shown {
		t.explainElectionWatch(e)
		t.view.hand = Hand{Name: e.Name, Event: e.RingSeq, Together: len(e.Together)}
		t.view.queue = queueAt(t.ring, e.Event)
		t.explainCause(e)
	}
	isCut := e.List.Total() > transition.MaxListed || e.Uncounted() > 0
	lastListed := 0
	if len(e.steps) > 0 {
		lastListed = e.steps[len(e.steps)-1].Order
	}
	for _, r := range t.rowsOf(e) {
		if isCut && r.order > lastListed {
			t.forgetStates()
		}
		switch {
		case r.requests != nil:
			t.send(r.requests)
		case r.writes != nil:
			t.explainWrites(r.writes)
		default:
			t.move(r.moved, r.change)
		}
	}
	if isCut {
		t.forgetStates()
	}
	if e.shown {
		t.explainOthers(e, isCut)
		t.explainEnd(e)
	}
}

// explainElectionWatch tells the watch that a takeover began with, if that is an earlier event. A dedicated controller
// first checks whether it may lead, so the watch itself has no effect, and is not part of the change.
func (t *builder) explainElectionWatch(e *event) {
	if !e.TookOver || e.Cause == nil || e.Cause.Notice != "" || e.Name == (events.Startup{}).Name() {
		return
	}
	n := 0
	for k := range t.ring.Back(e.RingSeq - 1) {
		watch := k.Head()
		if n++; n > 100 || e.Time.Sub(watch.Time) > quiet || watch.Run == e.Run && watch.Name == (events.Startup{}).Name() {
			return
		}
		if watch.Run == e.Run && watch.Name == (events.Reelect{}).Name() && watch.Cause != nil && watch.Cause.Notice != "" {
			t.view.hand, t.view.queue = Hand{Name: watch.Name, Event: watch.RingSeq}, queueAt(t.ring, watch)
			t.view.fired = t.usePath(zkpaths.Controller)
			t.step(action{taken: true, at: watch.Time}, "The watcher on %s fires and queues %s: it was deleted, so %s checks whether it may lead",
				zkpaths.Controller, watch.Name, timeline.ControllerText(e.Controller))
			t.view.fired = ""
			return
		}
	}
}

func (t *builder) explainCause(e *event) {
	a, c := action{taken: true}, cmp.Or(t.causeOf(e), &cause.Cause{})
	switch {
	case c.Notice != "":
		t.view.fired = c.Path
		t.usePath(c.Path)
		why := e.Reason()
		if e.TookOver {
			why = timeline.NoticeText(c, "it") + ", and " + timeline.ControllerText(e.Controller) + " takes over"
		} else if c.Path == zkpaths.ReassignPartitions || c.Path == zkpaths.Controller { // the reason would repeat the path
			why = timeline.NoticeText(c, "it")
		}
		t.step(a, "The watcher on %s fires and queues %s: %s", t.nameOf(c.Path), e.Name, why)
	case c.Answer != "" && len(e.Brokers) > 0:
		a.received = map[kafka.BrokerID]string{e.Brokers[0]: "answers"}
		if f := t.failureOf(e); f != nil {
			t.step(a, "Broker %d answers %s, with %s for %s", e.Brokers[0], c.Answer, f.Error, f.Partition)
		} else {
			t.step(a, "Broker %d answers %s", e.Brokers[0], c.Answer)
		}
	case c.Request != "" && e.Subject() == "isr" && len(e.changes) > 0 && e.read != nil:
		a.received = map[kafka.BrokerID]string{e.read.Leader: c.Request} // the cause has only an address, but nobody else may ask
		t.step(a, "The controller takes the %s request of broker %d from its queue", c.Request, e.read.Leader)
	case c.Request != "":
		if len(e.Brokers) > 0 {
			a.received = map[kafka.BrokerID]string{e.Brokers[0]: c.Request}
		}
		t.step(a, "%s, and the controller takes its %s request from the queue", capital(e.Reason()), c.Request)
	case c.Timer != "" && e.Reason() == e.Trigger():
		t.step(a, "A timer of the controller runs out and queues %s", e.Name)
	case c.Timer != "":
		t.step(a, "A timer of the controller runs out: %s", e.Reason())
	default:
		t.step(a, "%s", capital(e.Reason()))
	}
}

// causeOf returns the cause of an event or, of several that were handled together, that of the followed partition.
func (t *builder) causeOf(e *event) *cause.Cause {
	for _, c := range e.Together {
		if c != nil && t.follows != nil && c.Path == zkpaths.PartitionStatePath(*t.follows) {
			return c
		}
	}
	return e.Cause
}

// move tells transitions of one kind, a change of the state znode, or both.
func (t *builder) move(moved []transition.Step, c *timeline.Change) {
	a := action{moved: moved, kind: kindOfMove(moved, c)}
	for _, s := range moved {
		t.enter(s, s.To)
	}
	if c != nil {
		t.change(c)
		a.written = []string{zkpaths.PartitionStatePath(c.Name())}
	}
	switch {
	case !t.event.shown:
	case c == nil && moved[0].To == statemachine.ReplicaDeletionSuccessful.String() && !t.broker(moved[0].Broker).deleted && !t.event.IsAnswer():
		t.step(a, "%s, without waiting for the deletion itself", movedText(moved))
	case c == nil:
		t.step(a, "%s", movedText(moved))
	case moved == nil:
		t.step(a, "%s", capital(t.changeText(c, transition.NoBroker)))
	default:
		t.step(a, "%s, and %s", movedText(moved), t.changeText(c, moved[0].Broker))
	}
}

func (t *builder) explainWrites(writes []timeline.Write) {
	before := t.assignment
	for _, w := range writes {
		t.write(w)
	}
	if !t.event.shown {
		return
	}
	shown := slicesx.Filter(writes, t.isShownWrite)
	if len(shown) == 0 {
		return
	}
	a := action{kind: t.kindOfWrites(shown)}
	a.written = slicesx.Map(shown, func(w timeline.Write) string { return t.usePath(t.rowOfWrite(w.Path)) })
	text := t.writesText(shown, !t.assignment.Equal(before))
	if t.topicIsGone() && slices.Contains(a.written, zkpaths.TopicPath(t.follows.Topic)) {
		text += ". The topic " + t.follows.Topic + " is gone"
	}
	t.step(a, "%s", text)
}

func (t *builder) send(requests []timeline.Request) {
	a, to := action{sent: map[kafka.BrokerID][]string{}}, map[string][]kafka.BrokerID{}
	for _, r := range requests {
		label := r.Kind
		carries, known := t.carries(r)
		b := t.broker(r.To)
		if !known && r.Kind != control.UpdateMetadataKey.String() {
			b.knows, b.isNew = nil, false
		}
		switch {
		case r.Kind == control.StopReplicaKey.String():
			deletesAll := r.Deletes > 0 && r.Deletes == r.Omitted
			deletes := deletesAll || carries && t.replicas[r.To] == statemachine.ReplicaDeletionStarted.String()
			if deletes {
				label = stopAndDelete
			}
			if carries {
				b.stopped, b.deleted = true, deletes || b.deleted
				b.hasFolder = !b.deleted
			}
		case r.Kind == control.LeaderAndISRKey.String() && carries:
			b.learn(t.state)
		}
		if !slices.Contains(to[label], r.To) {
			a.sent[r.To], to[label] = append(a.sent[r.To], label), append(to[label], r.To)
		}
	}
	if !t.event.shown {
		return
	}
	parts := slicesx.Map(slices.Sorted(maps.Keys(to)), func(label string) string {
		return label + " to " + timeline.BrokersText(slicesx.SortedSet(to[label]))
	})
	namesOthers := slices.ContainsFunc(requests, func(r timeline.Request) bool { return len(r.Named) > 0 })
	if t.follows != nil && namesOthers && !t.anyRequestNames(t.event) {
		parts = append(parts, "for other partitions")
	}
	t.step(a, "The controller sends %s", strings.Join(parts, ", "))
}

// otherCounts returns how often an event made each kind of transition, apart from the steps that it tells.
func otherCounts(e *event) map[transition.Kind]int {
	counts := map[transition.Kind]int{}
	for _, c := range e.TransitionCounts {
		counts[c.Kind] = c.Count
	}
	for _, s := range e.steps {
		counts[s.Kind]--
	}
	maps.DeleteFunc(counts, func(_ transition.Kind, n int) bool { return n <= 0 })
	return counts
}

// explainOthers lights the arrows that only other partitions took, or that the event did not keep in order.
func (t *builder) explainOthers(e *event, isCut bool) {
	counts, total, isNew := otherCounts(e), 0, false
	for kind, n := range counts {
		if kind.Cause == "" {
			total, isNew = total+n, isNew || !slices.Contains(t.view.passed, kind)
		}
	}
	switch {
	case isCut:
		counted := "the others"
		if e.Uncounted() > 0 {
			counted = "those that it has"
		}
		t.step(action{counts: counts}, "The timeline does not list all %d transitions of this event, and the arrows count %s", e.List.Total(), counted)
	case isNew:
		t.step(action{counts: counts}, "In the same event, other partitions and their replicas make %s, which the arrows count", humanize.Counted(total, "transition"))
	}
}

// explainEnd gives failures, problems and a needless event a step each. The last step has the event's outcome.
func (t *builder) explainEnd(e *event) {
	if f := t.failureOf(e); f != nil && !e.IsAnswer() {
		t.step(action{}, "A change of %s fails: %s", f.Partition, f.Words())
	}
	var outcome problem.Outcome
	problems := e.NewProblems()
	if t.follows != nil && !isAskedFor(e.Event) {
		problems = slicesx.Filter(problems, func(p problem.Problem) bool { return p.Topic == "" || timeline.ScopeOf(*t.follows).HasProblem(p) })
	}
	for _, p := range problems[:min(len(problems), maxProblems)] {
		t.view.hand.Outcome, outcome = p.Outcome, p.Outcome
		t.step(action{}, "%s", capital(p.String()))
	}
	t.view.hand.Outcome = ""
	switch r := e.Result; {
	case e.Fenced():
		t.view.hand.Resigned = e.Resigned
		t.step(action{written: []string{t.usePath(zkpaths.ControllerEpoch)}, refused: true},
			"ZooKeeper refuses the write of %s, because a newer one was elected, and it resigns", timeline.ControllerText(e.Controller))
	case e.Interrupted():
		t.step(action{}, "The event ends early, because %s is stopping", timeline.ControllerText(e.Controller))
	case e.Error != "":
		t.step(action{}, "The event fails: %s", e.Error)
	case e.Resigned:
		t.view.hand.Resigned = true
		t.step(action{}, "%s resigns", capital(timeline.ControllerText(e.Controller)))
	case r != nil && r.Outcome == problem.NothingToDo:
		t.step(action{}, "There is nothing to do: %s", r.Reason)
	case r != nil && r.Reason != "":
		t.step(action{}, "It is done: %s", r.Reason)
	case e.Cause != nil && e.Cause.Request != "" && e.kept.Idle():
		t.step(action{}, "The controller changes nothing, and only its answer to the client says why")
	}
	if outcome == "" && e.Result != nil {
		outcome = e.Result.Outcome
	}
	t.steps[len(t.steps)-1].Hand.Outcome = cmp.Or(t.steps[len(t.steps)-1].Hand.Outcome, outcome)
}

// failureOf returns a failure of the followed partition, or nil. An election without a candidate is none here, since
// the step that writes the state znode says that.
func (t *builder) failureOf(e *event) *timeline.Failure {
	for i, f := range e.Failures {
		if t.follows != nil && f.Partition == t.follows.String() && !f.NoCandidate() {
			return &e.Failures[i]
		}
	}
	return nil
}
