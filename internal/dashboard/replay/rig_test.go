package replay

import (
	"math"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var began = time.Date(2026, 1, 5, 3, 12, 0, 0, time.UTC)

// RawText matches what only a log or a program should say. The tests of free play use it too.
var RawText = regexp.MustCompile(`LEO|state change failed|context canceled|\[\d+ \d|[ \[]-1\b|%!|<nil>|map\[`)

func at(seconds float64) time.Time { return began.Add(time.Duration(seconds * float64(time.Second))) }

type ids = []kafka.BrokerID

// watch returns an event of controller 1 that a watch has caused.
func watch(seq uint64, seconds float64, name, path string) timeline.Event {
	return timeline.Event{Source: timeline.FromAdmin, Run: "a", Seq: seq, Time: at(seconds), Name: name, Controller: 1, Epoch: 1,
		Cause: &cause.Cause{Notice: "data", Path: path}}
}

// changing adds a write of the state znode of orders-0, which broker 1 leads.
func changing(e timeline.Event, cause string, version, epoch int32, from, to ids) timeline.Event {
	before := timeline.State{Leader: 1, Epoch: epoch - 1, ISR: from, Version: version - 1}
	if cause == timeline.CauseAlterPartition {
		before.Epoch = epoch
	}
	e.Changes = []timeline.Change{{Topic: "orders", Replicas: ids{1, 2, 3}, Cause: cause, Order: 1,
		From: &before, To: timeline.State{Leader: 1, Epoch: epoch, ISR: to, Version: version}}}
	return e
}

// proposal returns a confirmed change of that ISR, based on a version.
func proposal(seconds float64, via string, version, epoch int32, from, to ids) eventlog.ISRChange {
	c := eventlog.ISRChange{Time: at(seconds), Event: timeline.ISRChangeEvent, Broker: 1, Topic: "orders", From: from, To: to,
		Proposal: &eventlog.Proposal{Began: at(seconds), Via: via, LeaderEpoch: epoch, Version: version}}
	if via == eventlog.ViaZnode {
		c.Proposal.Clocks = &eventlog.Clocks{LastChange: at(seconds), LastAnnouncement: at(-6),
			Linger: 5 * time.Second, MaxDelay: time.Minute, CheckPeriod: 2500 * time.Millisecond}
	}
	return c
}

func ringOf(lines ...any) *timeline.Ring {
	ring := timeline.NewRing()
	for _, line := range lines {
		switch line := line.(type) {
		case timeline.Event:
			ring.Add(line)
		case eventlog.ISRChange:
			ring.ISRChanged(line)
		case eventlog.Announcement:
			ring.Announced(line)
		}
	}
	return ring
}

func latest(t *testing.T, ring *timeline.Ring) *Replay {
	t.Helper()
	r := Build(ring, Query{Event: Latest(ring, math.MaxUint64)})
	if r == nil {
		t.Fatal("there is no replay")
	}
	return r
}

func sentences(r *Replay) []string {
	return slicesx.Map(r.Steps, func(s Step) string { return s.Says })
}

// wantSteps checks that each step has its phrase.
func wantSteps(t *testing.T, r *Replay, phrases ...string) {
	t.Helper()
	got := sentences(r)
	for i := range min(len(got), len(phrases)) {
		if strings.Contains(got[i], phrases[i]) {
			got[i] = phrases[i]
		}
	}
	if diff := cmp.Diff(phrases, got); diff != "" {
		t.Fatalf("the steps differ (-want +got):\n%s", diff)
	}
}
