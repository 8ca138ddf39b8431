package timeline

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestRewriteBeforeAnElection(t *testing.T) {
	state := func(leader kafka.BrokerID, epoch int32, isr ...kafka.BrokerID) State {
		return State{Leader: leader, Epoch: epoch, ISR: isr}
	}
	write := func(from, to State) Event { return Event{Changes: []Change{{Topic: "t", From: &from, To: to}}} }
	read := func(s State) Event { return Event{Changes: []Change{{Topic: "t", To: s, Cause: Seen}}} }
	offline, edited := state(-1, 1, 1), state(-1, 1, 2)
	dies, elected := write(state(1, 0, 1), offline), write(edited, state(2, 2, 2))
	lateReport := isrEvent(&eventlog.ISRChange{Broker: 1, Topic: "t", From: []kafka.BrokerID{1, 2}, To: []kafka.BrokerID{1}}, FromAdmin)
	deleted := Event{Writes: []Write{{Op: "delete", Path: zkpaths.TopicPath("t")}}}
	const found, clean = "&{2 [1] [2]}", "<nil>"
	for name, tc := range map[string]struct {
		events []Event
		want   string // of the last one
	}{
		"only the election shows it": {[]Event{dies, elected}, found},
		"it was read before":         {[]Event{dies, read(edited), elected}, found},
		"it was watched":             {[]Event{write(offline, edited), elected}, found},
		"it raised the leader epoch": {[]Event{dies, write(state(-1, 2, 2), state(2, 3, 2))}, found},
		"a report arrived late":      {[]Event{dies, lateReport, elected}, found},
		"the ISR had been emptied":   {[]Event{dies, write(offline, state(-1, 2)), write(state(-1, 2, 1), state(1, 3, 1))}, "&{1 [] [1]}"},

		"the last member returns":     {[]Event{dies, write(offline, state(1, 2, 1))}, clean},
		"it leads despite the edit":   {[]Event{dies, write(state(-1, 1, 1, 2), state(1, 2, 1, 2))}, clean},
		"the edit was undone":         {[]Event{dies, read(edited), write(offline, state(1, 2, 1))}, clean},
		"an unclean election":         {[]Event{dies, write(offline, state(2, 2, 2))}, clean},
		"a leader has grown the ISR":  {[]Event{read(state(1, 0, 1)), write(state(1, 0, 1, 2), state(2, 1, 2))}, clean},
		"and both have died":          {[]Event{read(state(1, 0, 1)), write(state(1, 0, 1, 2), edited), elected}, clean},
		"a leader has come and gone":  {[]Event{dies, write(state(-1, 3, 2), state(2, 4, 2))}, clean},
		"the outage's start is gone":  {[]Event{elected}, clean},
		"the topic was created again": {[]Event{dies, deleted, elected}, clean},
		"the next outage":             {[]Event{dies, elected, write(state(2, 2, 2), state(-1, 3, 2)), write(state(-1, 3, 2), state(2, 4, 2))}, clean},
	} {
		ring := NewRing()
		var got *Rewrite
		for _, e := range tc.events {
			kept, _ := ring.After(ring.Add(e)-1, 1)
			for c := range kept[0].Changes(Scope{}) {
				got = ring.RewriteBefore(kept[0], c)
			}
		}
		if fmt.Sprint(got) != tc.want {
			t.Errorf("%s: got %v, want %s", name, got, tc.want)
		}
	}
}
