package witness_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestABrokerChangeWithoutAFailureNeedsNoWitness(t *testing.T) {
	t.Parallel()
	f := newFixture()
	if v, _ := f.brokerChange(); v.Waits || v.FailuresFirst != nil || f.IsOpen() {
		t.Errorf("the verdict is %+v, and IsOpen %t", v, f.IsOpen())
	}
	f.wantCalls(t, "ask withdraw")
}

func TestOnlyAFurtherFailureStartsTheQuestionAgain(t *testing.T) {
	t.Parallel()
	f := newFixture()
	_, rows := f.brokerChange(2)
	wantProblems(t, rows, "the controller waits: a broker is gone, but leaders and ISRs stay as they are, because …")
	if len(rows) == 1 && !slices.Equal(rows[0].Brokers, ids{1, 3}) || f.waits != 1 {
		t.Errorf("want one wait for brokers 1 and 3, got %d and %+v", f.waits, rows)
	}
	f.brokerChange(2)
	f.wantCalls(t, "ask")

	f.brokers.answered = true // perhaps by broker 1, just before its end
	if v, _ := f.brokerChange(1, 2); !v.Waits {
		t.Error("the second failure has passed on the answer about the first")
	}
	f.wantCalls(t, "ask ask")

	f.brokers.answered = true
	_, rows = f.brokerChange(1, 2)
	wantProblems(t, rows, "the controller no longer waits")
}

func TestEventsBehindAFailureComeAfterItsQuestion(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.allows(shrink(1)) // an earlier wait leaves nothing behind
	f.brokers.answered = true
	f.brokerChange()
	f.allows(shrink(1))

	f.brokerChange(1)
	batch := []events.Event{shrink(2), shrink(3)}
	f.event("Shrink", func() { f.Hold(batch...) })
	f.brokers.answered = true
	v, _ := f.brokerChange(1)
	wantEvents(t, "Covered", v.Released.Covered)
	wantEvents(t, "Later", v.Released.Later, batch...)
	if passed, _ := f.allows(batch...); passed > 0 {
		t.Error("they have passed on the answer about the failure")
	}
}

func TestAFailoverWaitsOnlyIfItWouldTakeSomethingAway(t *testing.T) {
	t.Parallel()
	absentMember := func(f *fixture) { f.state.RemoveBroker(3) }
	for _, tc := range []struct {
		name          string
		change        func(*fixture)
		prompt, waits bool
		absent        ids
	}{
		{name: "all is well", change: func(*fixture) {}},
		{name: "an absent replica outside the ISR", change: func(f *fixture) {
			f.addPartition("t", 1, 1).Assignment.Replicas = ids{1, 4}
		}},
		{name: "an absent member", change: absentMember, waits: true, absent: ids{3}},
		{name: "an absent member, and a witness", change: absentMember, prompt: true, absent: ids{3}},
		{name: "ISRs without any registered member", change: func(f *fixture) {
			f.addPartition("t", 1, 6, 5)
			f.addPartition("u", 0, 5, 4)
		}, waits: true, absent: ids{4, 5, 6}},
		{name: "a reassignment", change: func(f *fixture) { f.state.SetMoving(kafka.TopicPartition{Topic: "t"}, true) }, waits: true},
		{name: "no broker", change: (*fixture).removeAllBrokers},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := newFixture()
			tc.change(f)
			f.brokers.prompt = tc.prompt
			rows := f.event("Startup", f.CheckFailover)
			if f.FailoverWaits() != tc.waits || f.HoldsAll() != tc.waits || f.brokers.open != tc.waits {
				t.Errorf("FailoverWaits is %t, HoldsAll %t, and a question open %t", f.FailoverWaits(), f.HoldsAll(), f.brokers.open)
			}
			if !slices.Equal(f.brokers.absent, tc.absent) {
				t.Errorf("the question is about brokers %v, want %v", f.brokers.absent, tc.absent)
			}
			if !tc.waits {
				wantProblems(t, rows)
				return
			}
			wantProblems(t, rows, "the controller waits: leaders and ISRs stay as they are, because …")
			_, rows = f.brokerChange()
			wantProblems(t, rows)
		})
	}
}

func TestAFailoverThatFailsAfterItsWaitNeedsANewWitness(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.state.RemoveBroker(3)
	f.event("Startup", f.CheckFailover)
	for attempt := range 3 {
		if v, _ := f.brokerChange(); !v.Waits {
			t.Fatalf("attempt %d goes on without a witness", attempt)
		}
		f.brokers.answered = true
		if v, _ := f.brokerChange(); v.Waits || v.FailuresFirst == nil || !f.FailoverWaits() {
			t.Fatalf("attempt %d has the verdict %+v, which does not finish the failover", attempt, v)
		}
		f.ResumeFailover()
		if f.FailoverWaits() || f.HoldsAll() {
			t.Fatal("the failover still waits")
		}
		f.SuspendFailover()
	}
}
