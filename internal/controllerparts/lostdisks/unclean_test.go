package lostdisks_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/statemachine"
)

// A follower may truncate its log, or fill it, as soon as the partition has a leader.
func TestAnswersAboutRecordsEndWithTheWait(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*fixture, partition){
		"a leader":   func(_ *fixture, p partition) { lead(p, 2, 2) },
		"a deletion": func(f *fixture, p partition) { f.state.RemoveTopic(p.Topic.Name) },
	} {
		f := newFixture(1, 2)
		p := f.addPartition("t", 0, ids{1, 2}, none)
		onBroker2 := statemachine.Replica{Partition: p, Broker: 2}
		f.Await(p)
		wantBrokers(t, "asked", f.review().asked, 1, 2)
		f.SetRecords(2, lacks(2))
		if !f.MayLead(onBroker2) {
			t.Fatal("a replica with records may not lead")
		}

		end(f, p)
		f.review()
		if f.Awaited(p) || f.MayLead(onBroker2) {
			t.Errorf("after %s, the partition is awaited: %t, and the answer counts: %t", name, f.Awaited(p), f.MayLead(onBroker2))
		}
	}
}

// Nothing would ever answer for it.
func TestRegistrationByHandMayLeadFromAnEmptyISR(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.byHand = ids{1}
	f.register(1)
	if p := f.addPartition("t", 0, ids{1, 2}, none); !f.MayLead(statemachine.Replica{Partition: p, Broker: 1}) {
		t.Error("it may not")
	}
}
