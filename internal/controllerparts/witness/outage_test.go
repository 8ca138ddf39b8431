package witness_test

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/witness"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
)

func (f *fixture) removeAllBrokers() {
	for _, id := range f.state.BrokerIDs() {
		f.state.RemoveBroker(id)
	}
}

func TestAPlanWaitsWhileNoBrokerIsRegistered(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name                            string
		registered, inBroker, witnessed bool
		holds                           bool
	}{
		{name: "an outage", holds: true},
		{name: "one broker is registered", registered: true},
		{name: "the controller is in a broker", inBroker: true},
		{name: "there is a witness all the same", witnessed: true},
	} {
		f := newFixture()
		f.removeAllBrokers()
		if tc.registered {
			f.state.SetBroker(brokers(1)[0])
		}
		if tc.inBroker {
			f.cfg.Brokers = nil
		}
		f.brokers.prompt = tc.witnessed
		o := witness.NewOutage(f.cfg)
		if o.Lasts() == tc.registered || o.HoldsPlan() != tc.holds {
			t.Errorf("%s: Lasts is %t, and HoldsPlan %t", tc.name, o.Lasts(), o.HoldsPlan())
		}
	}
}

func TestTheFirstBrokersWaitOnlyIfAllOthersInTheirISRsRun(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name           string
		first, running ids
		inBroker       bool
		awaited        ids
	}{
		{name: "the others run", first: ids{1}, running: ids{2, 3}, awaited: ids{2, 3}},
		{name: "one of them is down", first: ids{1}, running: ids{2, 4, 5}},
		{name: "two are back", first: ids{1, 2}, running: ids{3}, awaited: ids{3}},
		{name: "members of two ISRs are back", first: ids{1, 5}, running: ids{2, 3, 4}, awaited: ids{2, 3, 4}},
		{name: "the whole ISR is back", first: ids{1, 2, 3}, running: ids{4, 5}},
		{name: "it is in no ISR", first: ids{6}, running: ids{1, 2, 3, 4, 5}},
		{name: "the controller is in a broker", first: ids{1}, running: ids{2, 3}, inBroker: true},
	} {
		f := newFixture()
		f.removeAllBrokers()
		f.addPartition("t", 1, 4, 5)
		f.brokers.running = tc.running
		if tc.inBroker {
			f.cfg.Brokers = nil
		}
		left, othersRun := witness.NewOutage(f.cfg).AwaitOthers(brokers(tc.first...), func() time.Time { return time.Unix(1000, 0) })
		waits := tc.awaited != nil
		if (left > 0) != waits || othersRun != waits || waits && !slices.Equal(f.brokers.absent, tc.awaited) {
			t.Errorf("%s: got %v, %t after a question to %v", tc.name, left, othersRun, f.brokers.absent)
		}
	}
}

// Further checks do not prolong a wait, and a wait that has ended, for whatever reason, does not shorten the next.
func TestEachWaitForOthersLastsFiveSeconds(t *testing.T) {
	t.Parallel()
	f := newFixture()
	f.removeAllBrokers()
	for path := range choices.All() {
		o := witness.NewOutage(f.cfg)
		now := time.Unix(1000, 0)
		clock := func() time.Time { return now }
		var want time.Duration // what is left of the present wait
		var names []string
		for range 4 {
			name := []string{"2s", "3s", "another broker stops", "StopWaiting"}[path.Pick(4)]
			names = append(names, name)
			switch name {
			case "StopWaiting":
				o.StopWaiting()
				want = 0
				continue
			case "another broker stops":
				f.brokers.running, want = ids{2}, 0
			default:
				passed, _ := time.ParseDuration(name)
				f.brokers.running, now = ids{2, 3}, now.Add(passed)
				if want == 0 {
					want = 5 * time.Second
				} else {
					want = max(0, want-passed)
				}
			}
			left, othersRun := o.AwaitOthers(brokers(1), clock)
			if left != want || othersRun != (len(f.brokers.running) == 2) {
				t.Fatalf("after %q: got %v, %t, want %v", names, left, othersRun, want)
			}
		}
	}
}
