package timeline

import (
	"reflect"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func liveHeap() int {
	var m runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc)
}

func elect(o controller.DecisionObserver, partitions int) (last record.Decision) {
	for i := range partitions {
		last = record.Decision{Topic: "topic" + strconv.Itoa(i/10), Partition: int32(i), Replicas: ids{1001, 2}, Cause: "offline", Chosen: "why", Rule: "4.7", Unclean: true}
		last.Before.LeaderAndISR = kafka.LeaderAndISR{Leader: -1, LeaderEpoch: 7, ISR: ids{1001}, ZKVersion: 300}
		last.After.LeaderAndISR = kafka.LeaderAndISR{Leader: 2, LeaderEpoch: 8, ISR: ids{2}, ZKVersion: 301}
		o.Decided(last)
	}
	o.Handled(record.Record{Event: "E", Cause: &cause.Cause{}, Requests: make([]record.RecordedRequest, 5)})
	return last
}

// The ring is scaled down to 2 of its 64 MB.
func TestRingStaysWithinItsMemory(t *testing.T) {
	for partitions, rounds := range map[int]int{0: 8000, 1: 8000, 100: 1500, 50_000: 4} {
		before, r := liveHeap(), NewRing()
		r.maxBytes /= 32
		o := r.Observer("a", 1, nil)
		for range rounds {
			elect(o, partitions)
		}
		if size := liveHeap() - before; size > 2e6 || size < 1e6 {
			t.Errorf("%d partitions per event: %d bytes", partitions, size)
		}
		if kept, _ := r.After(uint64(rounds-1), 1); len(kept) != 1 || (kept[0].Event().Omitted > 0) != (partitions == 50_000) {
			t.Errorf("%d partitions per event: the last event is missing or wrongly cut", partitions)
		}
	}
}

func TestRingCountsTheLinesOfLeaders(t *testing.T) {
	for name, add := range map[string]func(*Ring, int){
		"changes": func(r *Ring, i int) {
			r.ISRChanged(eventlog.ISRChange{Topic: "t" + strconv.Itoa(i), From: ids{1}, To: ids{1, 2}, Cause: strings.Repeat("x", 90),
				Proposal: &eventlog.Proposal{Clocks: &eventlog.Clocks{}, Result: strings.Repeat("x", i%2*50)}})
		},
		"announcements": func(r *Ring, i int) {
			r.Announced(eventlog.Announcement{Batch: &eventlog.Batch{Partitions: make([]kafka.TopicPartition, eventlog.ListedInBatch)}})
		},
	} {
		before, r := liveHeap(), NewRing()
		r.maxBytes /= 32
		for i := range 8000 {
			add(r, i)
		}
		if size := liveHeap() - before; size > 2e6 || size < 1e6 {
			t.Errorf("%s: %d bytes", name, size)
		}
		runtime.KeepAlive(r)
	}
}

func TestRingKeepsElectionsThroughISRChanges(t *testing.T) {
	r := NewRing()
	r.maxEvents = 100
	o := r.Observer("a", 1, nil)
	d := elect(o, 3000)
	o.Handled(record.Record{Event: events.Inspect{}.Name()})
	var all sync.WaitGroup
	for range 2 {
		all.Go(func() {
			for range 200 {
				r.ISRChanged(eventlog.ISRChange{Topic: "orders"})
				r.After(0, 10)
			}
		})
	}
	all.Wait()
	kept, last := r.After(0, 1000)
	if len(kept) != 100 || last != 401 {
		t.Fatalf("%d of %d events are kept", len(kept), last)
	}
	var got []bool // a change is valid only within the loop
	for c := range kept[0].Changes(Scope{d.Topic, &d.Partition}) {
		got = append(got, reflect.DeepEqual(*c, changeOf(&d)))
	}
	if !slices.Equal(got, []bool{true}) {
		t.Errorf("got %+v, want %+v", got, d)
	}
}
