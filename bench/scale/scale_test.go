package main

import (
	"io"
	"slices"
	"testing"
	"time"
)

func TestSmallCluster(t *testing.T) {
	r, err := simulate(options{brokers: 20, topics: 20, partitions: 50, restarts: 2, gigabits: 10, piece: 20_000, timeout: requestTimeout, costs: measured})
	if err != nil {
		t.Fatal(err)
	}
	failover, flap, death := r.steps[0], r.steps[1], r.steps[2]
	// Each broker gets the list of brokers, its replicas, and all metadata in three pieces.
	if failover.reads < 1000 || failover.requests != 20*5 {
		t.Errorf("the failover took %d reads and %d requests", failover.reads, failover.requests)
	}
	if flap.writes != 2 || flap.requests != 2*20 {
		t.Errorf("two ISR changes took %d writes and %d requests", flap.writes, flap.requests)
	}
	if death.writes < 3*1000/20 || death.bytesTo[2] != 0 {
		t.Errorf("the death took %d writes, and %d bytes to the dead broker", death.writes, death.bytesTo[2])
	}
	if want := listOverhead + 20*(4+30); r.longestList != want {
		t.Errorf("the list of topics has %d bytes, want %d", r.longestList, want)
	}
	if err := r.print(io.Discard); err != nil {
		t.Error(err)
	}
}

func TestBrokersShareTheLink(t *testing.T) {
	for _, c := range []struct {
		timeout, end time.Duration
		took         []time.Duration
		timeouts     int
	}{
		// Broker 2 shares from 100 to 300. The first piece to broker 1 arrives at 400, and the second starts at 700.
		{timeout: 1000, end: 1300, took: []time.Duration{300, 700, 600}},
		// The first piece starts again at 350.
		{timeout: 350, end: 1550, took: []time.Duration{300, 600, 600}, timeouts: 1},
		// It starts again at 250. The second piece also needs 300, and inherits the longer timeout.
		{timeout: 250, end: 1475, took: []time.Duration{300, 625, 600}, timeouts: 1},
	} {
		// A byte takes 1 ns on the link and 1 ns at the broker.
		l := newLink(options{brokers: 2, gigabits: 8, piece: 400, timeout: c.timeout, costs: costs{megabyte: time.Millisecond}})
		l.put(1, message{bytes: 600}, true)
		l.put(2, message{queued: 100, bytes: 100}, true)
		var took []time.Duration
		end := l.drain(func(_ message, d time.Duration) { took = append(took, d) })
		if !slices.Equal(took, c.took) || end != c.end || l.timeouts != c.timeouts {
			t.Errorf("requests took %v and ended at %v after %d timeouts, want %+v", took, end, l.timeouts, c)
		}
	}
}
