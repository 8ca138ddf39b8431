package controllernode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// A timer's event is queued in time, unless it was stopped, or all were.
func TestTimers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ts := &timers{queue: controller.NewQueue(nil)}
		ts.After(time.Minute, events.BrokerChange{})
		stop := ts.After(time.Minute, events.TopicChange{})
		stop()
		time.Sleep(time.Minute + time.Second) // virtual
		synctest.Wait()
		if n := ts.queue.Len(); n != 1 {
			t.Fatalf("%d events, want 1", n)
		}
		ts.After(time.Minute, events.BrokerChange{})
		ts.stopAll()
		ts.After(time.Minute, events.BrokerChange{})
		time.Sleep(time.Hour)
		synctest.Wait()
		if n := ts.queue.Len(); n != 1 || len(ts.armed) != 0 {
			t.Errorf("%d events and %d timers after all were stopped", n, len(ts.armed))
		}
	})
}

func TestNeededUpdateMetadata(t *testing.T) {
	for v, want := range map[string]int16{"0.9": 0, "0.10.0": 2, "0.10.2": 3, "1.0": 4, "2.3": 5, "2.4": 6, "2.7": 6, "2.8": 7, "3.3": 7, "3.9": 8} {
		p, err := kafka.ParseProtocolVersion(v)
		if err != nil {
			t.Fatal(err)
		}
		if got := neededUpdateMetadata(p); got != want {
			t.Errorf("%s: %d, want %d", v, got, want)
		}
	}
}

// Counters go on over sessions; gauges are the present one's.
func TestSessionStatsAddUp(t *testing.T) {
	past := zkstore.Stats{Packets: 5, Latency: []int64{1, 2, 3}, LatencySpan: time.Second}
	sum := sumStats(past, zkstore.Stats{Packets: 7, Watches: 9, Latency: []int64{10, 20, 30}, LatencySpan: time.Second})
	if d := cmp.Diff(zkstore.Stats{Packets: 12, Watches: 9, Latency: []int64{11, 22, 33}, LatencySpan: 2 * time.Second}, sum); d != "" {
		t.Error(d)
	}
}

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }
