package brokers

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// tracedCalls is a batchTracer that lists its calls.
type tracedCalls []string

func (c *tracedCalls) Changed(time.Time)                        { *c = append(*c, "changed") }
func (c *tracedCalls) Checked(time.Time)                        { *c = append(*c, "checked") }
func (c *tracedCalls) Announced(time.Time, int, isrnotify.Rule) { *c = append(*c, "announced") }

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
	var calls tracedCalls
	a.retime(isrnotify.Options{Linger: time.Hour, MaxDelay: 20 * time.Second}, &calls)
	a.finishAnnouncement(announced{sent: [][]kafka.TopicPartition{{tp}}})
	a.recordISRChange(tp)
	if by := checkAfter(17500 * time.Millisecond); by != "" {
		t.Fatalf("released by %q before the story's max delay", by)
	}
	if by := checkAfter(5 * time.Second); by != isrnotify.ByMaxDelay {
		t.Fatalf("released by %q after the story's max delay", by)
	}
	// The first change is the one that waited when the story began.
	if want := []string{"changed", "announced", "changed", "checked", "checked"}; !slices.Equal(calls, want) {
		t.Errorf("the story learns of %q, want %q", calls, want)
	}
}
