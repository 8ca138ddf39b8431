package requestfault

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Clearing ends the faults that were set with the same values, and lets only their requests go on.
func TestClearLeavesOtherFaults(t *testing.T) {
	one, two := new(kafka.BrokerID(1)), new(kafka.BrokerID(2))
	cluster := Cluster{Brokers: []kafka.BrokerID{1, 2}, Topics: []string{"a", "b"}, Serves: func(kmsg.Key) bool { return true }}
	produce, fetch := kmsg.NewPtrProduceRequest(), kmsg.NewPtrFetchRequest()
	delays := []struct {
		fault Request
		held  Arrival // no earlier fault matches it
	}{
		{Request{Broker: one, API: "Produce", Topic: "a", Name: "n"}, Arrival{Broker: 1, Request: produce, Parts: []Part{{Topic: "a"}}}},
		{Request{Broker: two, API: "Produce", Topic: "b"}, Arrival{Broker: 2, Request: produce, Parts: []Part{{Topic: "b"}}}},
		{Request{Broker: one, API: "Fetch", Topic: "b"}, Arrival{Broker: 1, Request: fetch, Parts: []Part{{Topic: "b"}}}},
		{Request{API: "Produce", ClientID: "c"}, Arrival{Broker: 2, ClientID: "c", Request: produce, Parts: []Part{{Topic: "a"}}}},
	}
	for name, tc := range map[string]struct {
		clear Request
		left  []int // indexes into delays
	}{
		"all":             {Request{}, nil},
		"a broker":        {Request{Broker: one}, []int{1, 3}},
		"an API":          {Request{API: "Produce"}, []int{2}},
		"a topic":         {Request{Topic: "b"}, []int{0, 3}},
		"API and topic":   {Request{API: "Produce", Topic: "b"}, []int{0, 2, 3}},
		"a client":        {Request{ClientID: "c"}, []int{0, 1, 2}},
		"a name":          {Request{Name: "n"}, []int{1, 2, 3}},
		"nothing matches": {Request{Broker: two, API: "Fetch"}, []int{0, 1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var s Set
				apply := func(r Request) {
					if _, err := s.Apply(r, cluster); err != nil {
						t.Fatal(err)
					}
				}
				served := make([]chan struct{}, len(delays))
				for i, d := range delays {
					d.fault.Op, d.fault.DelayMS = OpDelay, int64(1000+i) // the delay identifies it
					apply(d.fault)
					served[i] = make(chan struct{})
					go func() {
						s.Wait(t.Context(), d.held)
						close(served[i])
					}()
				}
				synctest.Wait()
				tc.clear.Op = OpClear
				apply(tc.clear)
				synctest.Wait()
				var listed, waiting []int
				for _, r := range s.List() {
					listed = append(listed, int(r.DelayMS-1000))
				}
				for i := range served {
					select {
					case <-served[i]:
					default:
						waiting = append(waiting, i)
					}
				}
				if !slices.Equal(listed, tc.left) || !slices.Equal(waiting, tc.left) {
					t.Errorf("the faults %v are left and the requests %v wait, want %v", listed, waiting, tc.left)
				}
			})
		})
	}
}

func TestHistoryIsBoundedAndKeepsTheFaultsInForce(t *testing.T) {
	var s Set
	cluster := Cluster{Serves: func(kmsg.Key) bool { return true }}
	requests := slices.Repeat([]Request{{Op: OpLose, API: "Fetch"}, {Op: OpClear, API: "Fetch"}}, 3*maxFaults)
	for _, r := range slices.Insert(requests, 0, Request{Op: OpLose, API: "Produce"}) {
		if _, err := s.Apply(r, cluster); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := s.AwaitHits(t.Context(), "Produce", 0); err != nil || len(s.Missed()) != 2*maxFaults {
		t.Errorf("%d faults are remembered; the first: %v", len(s.Missed()), err)
	}
}
