package witness_test

import (
	"reflect"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/witness"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func shrink(number int) events.Event { return &request{number: number, needsWitness: true} }

// allows handles a batch of events that need a witness, and returns how many have passed.
func (f *fixture) allows(batch ...events.Event) (passed int, rows []problem.Problem) {
	rows = f.event(batch[0].Name(), func() {
		for _, ev := range batch {
			if f.Allows(ev) {
				passed++
			}
		}
	})
	return passed, rows
}

func wantEvents(t *testing.T, what string, got []events.Event, want ...events.Event) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s is %v, want %v", what, got, want)
	}
}

func TestAPromptAnswerHoldsNothing(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.brokers.prompt = true
	passed, rows := f.allows(shrink(1), shrink(2))
	if passed != 2 || f.waits > 0 || f.HoldsAny() {
		t.Errorf("%d of 2 events have passed, and %d have waited", passed, f.waits)
	}
	if b := f.brokers; !slices.Equal(b.by, ids{1, 2, 3}) || len(b.absent) > 0 {
		t.Errorf("brokers %v were asked about %v", b.by, b.absent)
	}
	wantProblems(t, rows)
	f.event("Harmless", func() {})
	f.wantCalls(t, "ask withdraw")
}

func TestWhenNoWitnessIsNeeded(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(*fixture)
		needed bool
	}{
		{"the controller is in a broker", func(f *fixture) {
			f.cfg.Brokers = nil
			f.Wait = witness.New(f.cfg)
		}, false},
		{"all are registered by hand", func(f *fixture) { f.byHand = ids{1, 2, 3} }, false},
		{"one is a process", func(f *fixture) { f.byHand = ids{1, 3} }, true},
		{"there are no records", func(f *fixture) { f.state.ForgetTopic("t") }, false},
	} {
		fresh := func() *fixture {
			f := newFixture()
			tc.change(f)
			return f
		}
		if passed, _ := fresh().allows(shrink(1)); (passed == 0) != tc.needed {
			t.Errorf("%s: %d requests have passed", tc.name, passed)
		}
		if v, _ := fresh().brokerChange(1); v.Waits != tc.needed || v.FailuresFirst != nil {
			t.Errorf("%s: a failure has the verdict %+v", tc.name, v)
		}
	}
}

func TestALateAnswerCoversOnlyTheBatchThatAsked(t *testing.T) {
	t.Parallel()
	f := newFixture()
	first, second, later := shrink(1), shrink(2), shrink(3)
	f.allows(first, second)
	f.allows(later)
	wantEvents(t, "Held", f.Held(), first, second, later)
	if r := f.Release(); !reflect.DeepEqual(r, witness.Released{}) {
		t.Errorf("%+v is released without an answer", r)
	}

	f.brokers.answered = true
	v, _ := f.brokerChange()
	wantEvents(t, "Covered", v.Released.Covered, first, second)
	wantEvents(t, "Later", v.Released.Later, later)
	f.wantCalls(t, "ask withdraw")

	// The answer is kept for the event that asked, and serves it once.
	f.event("Harmless", func() {})
	f.event(first.Name(), func() {
		f.AskEarly()
		if !f.Allows(first) || !f.Allows(second) {
			t.Error("the batch that asked is held again")
		}
	})
	f.wantCalls(t, "ask withdraw")
	if passed, _ := f.allows(later); passed > 0 {
		t.Error("the later event has passed on the old answer")
	}
}

func TestAnAnswerIsNotKeptForAnotherEvent(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.allows(shrink(1))
	f.brokers.answered = true
	f.brokerChange()
	if passed, _ := f.allows(events.PreferredElectionZnode{}); passed > 0 {
		t.Error("an election has passed on the answer for an ISR change")
	}
	if passed, _ := f.allows(shrink(1)); passed == 0 {
		t.Error("the ISR change has lost its answer to the election's question")
	}
}

func TestAnEventAsksAgainIfItsWaitEndedWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	f := newFixture()
	ev := shrink(1)
	f.allows(ev)
	v, _ := f.brokerChange(1, 2, 3) // and memory has their next registrations
	wantEvents(t, "Covered", v.Released.Covered, ev)
	if passed, _ := f.allows(ev); passed > 0 {
		t.Error("it has passed although no broker has ever answered")
	}
}

func TestQuestionsAreWithdrawnUnlessSomethingWaits(t *testing.T) {
	t.Parallel()
	ask := func(f *fixture) { f.AskEarly() }
	need := func(f *fixture) { f.Allows(shrink(1)) }
	pause := func(f *fixture) { f.WithdrawEarly() }
	for _, tc := range []struct {
		name    string
		handler []func(*fixture)
		want    string
	}{
		{"not needed after all", []func(*fixture){ask, ask}, "ask withdraw"},
		{"needed", []func(*fixture){ask, need}, "ask"},
		{"a pause without a question", []func(*fixture){pause}, ""},
		{"a pause", []func(*fixture){ask, pause}, "ask withdraw"},
		{"needed after a pause", []func(*fixture){ask, pause, need}, "ask withdraw ask"},
		{"needed before a pause", []func(*fixture){need, pause, need}, "ask"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture()
			f.event("Shrink", func() {
				for _, do := range tc.handler {
					do(f)
				}
			})
			f.wantCalls(t, tc.want)
			f.brokers.answered = true
			if v, _ := f.brokerChange(); len(v.Released.Later) > 0 {
				t.Error("an event of the batch that asked is not covered by the answer")
			}
		})
	}
}

func TestTheEndOfATermLeavesNoQuestion(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.EndTerm()
	f.wantCalls(t, "")

	f = newFixture()
	f.BeginEvent("BrokerChange")
	f.AskEarly()
	f.EndTerm()
	f.wantCalls(t, "ask withdraw")

	f = newFixture()
	f.allows(shrink(1))
	f.BeginEvent("ControllerChange")
	f.EndTerm()
	f.wantCalls(t, "ask withdraw")
}

func TestAHeldPlanIsReleasedOnce(t *testing.T) {
	t.Parallel()
	f := newFixture()
	hold := func() { f.HoldPlan("no broker is registered", "start a broker") }
	rows := f.event("Plan", hold)
	wantProblems(t, rows, "/admin/reassign_partitions waits: no broker is registered")
	if !f.HoldsAny() || f.HoldsAll() || f.IsOpen() || f.waits != 1 {
		t.Error("want only the plan to wait, and without a question")
	}
	wantProblems(t, f.event("Plan", hold))

	rows = f.event("Settings", func() {
		if !f.Release().Plan || f.Release().Plan {
			t.Error("want the plan from the first Release, and not from the second")
		}
	})
	wantProblems(t, rows, "/admin/reassign_partitions no longer waits")
}

func TestABrokerChangeReleasesAHeldPlanWhenItHasAWitness(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.event("Plan", func() { f.HoldPlan("no broker is registered", "start a broker") })
	if v, _ := f.brokerChange(); v.Waits || v.Released.Plan {
		t.Errorf("the verdict without a witness is %+v", v)
	}
	f.brokers.answered = true
	if v, _ := f.brokerChange(); !v.Released.Plan || f.HoldsAny() {
		t.Errorf("the verdict with a witness is %+v", v)
	}
}

func TestEachWaitIsReportedUntilItEnds(t *testing.T) {
	t.Parallel()
	f := newFixture()
	opener := events.PreferredElectionZnode{}
	_, rows := f.allows(opener)
	wantProblems(t, rows, "the controller waits: "+opener.Name()+" waits, because …")
	if len(rows) == 1 && (!slices.Equal(rows[0].Brokers, ids{1, 2, 3}) || rows[0].Remedy == "") {
		t.Errorf("want the silent brokers and a remedy in %+v", rows[0])
	}

	// The user who wrote a znode must learn why nothing happens. A request's sender is still waiting for its response.
	plan := events.ZkPartitionReassignment{}
	_, rows = f.allows(plan)
	wantProblems(t, rows, plan.Name()+" waits: …")
	for _, ev := range []events.Event{opener, plan, shrink(1)} {
		before := f.waits
		_, rows = f.allows(ev)
		wantProblems(t, rows)
		if f.waits == before {
			t.Errorf("%s is held without a call of OnWait", ev.Name())
		}
	}

	_, rows = f.brokerChange()
	wantProblems(t, rows)
	f.brokers.answered = true
	_, rows = f.brokerChange()
	wantProblems(t, rows, plan.Name()+" no longer waits", "the controller no longer waits")
}

func TestTheQuestionIsAboutTopicsThatBrokersCanDescribe(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.state.Topic("t").Czxid = 30
	f.addPartition("being-deleted", 0, 1).Topic.Czxid = 10
	f.state.Queue("being-deleted")
	f.addPartition("illegal name", 0, 1).Topic.Czxid = 11
	f.addPartition("u", 0, 1).ClearLeadership()
	f.addPartition("u", 1, 1)
	f.addPartition("u", 2, 1).Topic.Czxid = 20
	f.allows(shrink(1))
	if want := []kafka.TopicPartition{{Topic: "u", Partition: 1}, {Topic: "t"}}; !slices.Equal(f.brokers.about, want) {
		t.Errorf("the question is about %v, want %v", f.brokers.about, want)
	}
}

func TestWhichISRChangesNeedAWitness(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name                  string
		adding, removing, isr ids
		want                  bool
	}{
		{"the same members", nil, nil, ids{2, 1}, false},
		{"grows", nil, nil, ids{1, 2, 3}, false},
		{"shrinks", nil, nil, ids{1}, true},
		{"swaps a member", nil, nil, ids{1, 3}, true},
		{"ends a move that only adds", ids{3, 4}, nil, ids{1, 2, 3, 4}, false},
		{"ends a move that removes", ids{3, 4}, ids{1}, ids{1, 2, 3, 4}, true},
		{"does not end that move yet", ids{3, 4}, ids{1}, ids{1, 2, 3}, false},
	} {
		p := newFixture().addPartition("t", 0, 1, 2)
		p.Assignment = kafka.ReplicaAssignment{Replicas: ids{1, 2, 3, 4}, Adding: tc.adding, Removing: tc.removing}
		if got := witness.NeededFor(p, tc.isr); got != tc.want {
			t.Errorf("%s: got %t", tc.name, got)
		}
	}
}
