package dashboard_test

import (
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestALossStaysOnTheFirstPage(t *testing.T) {
	t.Parallel()
	ring := timeline.NewRing()
	s := saved(t, treetest.Healthy().Tree, ring)
	note := func(name string, records int) {
		n := timeline.RecordsNote{Name: name, Partition: "pay-0", Sentence: name + " " + markup}
		for range records { // a range each, and more than an event lists
			n.Losses = append(n.Losses, acked.Loss{Topic: "pay", Records: 1, Election: acked.Election{LeaderEpoch: 4}})
		}
		ring.Noted(n.Note())
	}
	want := func(listed string, warns bool) {
		t.Helper()
		home := s.page("/")
		if got := home.one("#lost").text(); !strings.Contains(got, listed) || listed == "" && got != "" {
			t.Errorf("the losses are %q, want %q", got, listed)
		}
		health := home.one("#health")
		if strings.Contains(health.text(), "records were lost") != warns || strings.Contains(health.attrs["class"], "well") == warns {
			t.Errorf("with %q the headline is %q, of class %q", listed, health.text(), health.attrs["class"])
		}
	}
	want("", false)
	note(timeline.RecordsLostEvent, 150)
	for range 2500 {
		ring.Noted(eventlog.Note{Time: time.Now(), Event: timeline.GroupEvent, Sentence: "a rebalance"})
	}
	want("RecordsLost "+markup, true)
	note(timeline.RecordsBackEvent, 120)
	want("Back again: 120 of them", true)
	note(timeline.RecordsBackEvent, 30)
	want("They are back", false)

	for range 4 {
		note(timeline.RecordsLostEvent, 1)
	}
	want("2 more in the timeline", true)
	ring.Add(timeline.Event{Seq: 1, Writes: []timeline.Write{{Op: "delete", Path: zkpaths.TopicPath("pay")}}})
	want("", false)
}
