package brokers

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

type silentTracer struct{}

func (silentTracer) Changed(time.Time)                        {}
func (silentTracer) Checked(time.Time)                        {}
func (silentTracer) Announced(time.Time, int, isrnotify.Rule) {}

func TestAStorysMaxDelayCountsFromItsStart(t *testing.T) {
	e := newEnv(Options{ID: 1, Version: kafka.V2_6IV0}, nil)
	e.now = time.UnixMilli(1_000_000)
	a := isrAnnouncer{env: &e}
	checkAfter := func(d time.Duration) isrnotify.Rule {
		e.now = e.now.Add(d)
		a.maybePropagateISRChanges()
		return a.inFlight
	}
	tp := kafka.TopicPartition{Topic: "t"}
	a.start(isrnotify.Options{})
	a.recordISRChange(tp)
	if by := checkAfter(7500 * time.Millisecond); by != isrnotify.ByLinger {
		t.Fatalf("the first announcement was released by %q", by)
	}

	// The story begins while ZooKeeper has not answered.
	e.now = e.now.Add(30 * time.Second)
	a.retime(isrnotify.Options{Linger: time.Hour, MaxDelay: 20 * time.Second}, silentTracer{})
	a.finishAnnouncement(announced{sent: [][]kafka.TopicPartition{{tp}}})
	a.recordISRChange(tp)
	if by := checkAfter(17500 * time.Millisecond); by != "" {
		t.Fatalf("released by %q before the story's max delay", by)
	}
	if by := checkAfter(5 * time.Second); by != isrnotify.ByMaxDelay {
		t.Fatalf("released by %q after the story's max delay", by)
	}
}
