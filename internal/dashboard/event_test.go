package dashboard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/feed"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func stateRows(page *element) (rows []string) {
	for _, tr := range page.one("#states").one("tbody").all("tr") {
		rows = append(rows, tr.one("th").text()+": "+tr.one("td").text())
	}
	return rows
}

func TestAnEventsPageShowsItsTransitionsAndEachChangeOnce(t *testing.T) {
	t.Parallel()
	d := startDev(t)
	creation := &lastElection{}
	await(t, "the event that creates the topic", func() bool {
		must(t, (&feed.Client{Address: d.parts.Admin()}).Read(t.Context(), creation))
		return creation.RingSeq > 0
	})
	page := d.page(fmt.Sprint("/timeline/", creation.RingSeq))
	if got, want := stateRows(page), []string{
		"orders-0: NonExistentPartition → NewPartition → OnlinePartition", "orders-0 replicas 1,2: NonExistentReplica → NewReplica → OnlineReplica",
		"orders-1: NonExistentPartition → NewPartition → OnlinePartition", "orders-1 replicas 2,3: NonExistentReplica → NewReplica → OnlineReplica",
	}; !slices.Equal(got, want) {
		t.Errorf("the transitions are %q, want %q", got, want)
	}
	text := page.one("main").textBeside("#replay")
	for phrase, want := range map[string]int{"leader 1, ISR [1,2]": 1, "broker 1 was chosen": 1, "orders-0": 3, "spec/": 0} {
		if n := strings.Count(text, phrase); n != want {
			t.Errorf("%q occurs %d times, want %d, in %s", phrase, n, want, text)
		}
	}
	if text := d.page("/timeline").text(); strings.Contains(text, "spec/") {
		t.Errorf("the timeline cites a file that it does not link to: %s", text)
	}

	d.fault("hang", 3) // the last answer also ends the deletion, so it must not be broker 1's
	d.zk.Set(zkpaths.DeleteTopicPath("orders"), nil)
	for _, query := range []string{"", "?partition=orders-0", "?broker=1"} {
		await(t, "an event whose only effect is a transition in /timeline"+query, func() bool {
			return strings.Contains(d.page("/timeline"+query).one("#lines").text(), "answered StopReplica → 1 replica went to ReplicaDeletionSuccessful")
		})
	}
}

func TestAnEventsPageSummarizesManyTransitions(t *testing.T) {
	t.Parallel()
	e, events := timeline.Event{Seq: 1, Name: "BrokerChange"}, timeline.NewRing()
	for p := range int32(1500) {
		e.List.Add(transition.Step{Topic: "<b>", Partition: p, Broker: 1, Kind: transition.Kind{From: "OfflineReplica", To: "OnlineReplica"}})
	}
	events.Add(e)
	s := saved(t, treetest.Healthy().Tree, events)
	first, last := s.page("/timeline/1"), s.page("/timeline/1?skip=800")
	for _, phrase := range []string{"OfflineReplica → OnlineReplica: 1500 times", "Only the first 1000 were kept"} {
		if !strings.Contains(first.text(), phrase) {
			t.Errorf("the page lacks %q", phrase)
		}
	}
	if rows := stateRows(first); len(rows) != 200 || first.next() != "/timeline/1?skip=200" {
		t.Errorf("the first page has %d rows, and leads to %q", len(rows), first.next())
	}
	if rows := stateRows(last); len(rows) != 200 || rows[199] != "<b>-999 replica 1: OfflineReplica → OnlineReplica" || last.next() != "" {
		t.Errorf("the last page leads to %q, and has %q", last.next(), rows)
	}
}

func TestALeadersReportDoesNotRepeatTheCause(t *testing.T) {
	t.Parallel()
	for report, want := range map[string]string{"broker 3 caught up": "broker 3 caught up", "broker 3 reached LEO 7 of 7": "reached log end offset 7"} {
		events := timeline.NewRing()
		events.ISRChanged(eventlog.ISRChange{Broker: 1, Topic: "pay", From: []kafka.BrokerID{1}, To: []kafka.BrokerID{1, 3}, Cause: report})
		s := saved(t, treetest.Healthy().Tree, events)
		for _, address := range []string{"/partition/pay-0", "/timeline", "/timeline/1"} {
			if text := strings.ToLower(s.page(address).one("main").textBeside("#replay")); strings.Count(text, "broker 3 caught up") != 1 || !strings.Contains(text, want) {
				t.Errorf("%s should have the cause once, and %q: %s", address, want, text)
			}
		}
	}
}

// An answer names its request's event by the controller's number, which does not count the brokers' lines.
func TestAnEventHasTheNumberThatTimelineShowPrints(t *testing.T) {
	t.Parallel()
	events := timeline.NewRing()
	events.ISRChanged(eventlog.ISRChange{Broker: 1, Topic: "pay", From: []kafka.BrokerID{1}, To: []kafka.BrokerID{1, 3}})
	events.Add(timeline.Event{Seq: 156, Name: "BrokerChange"})
	s := saved(t, treetest.Healthy().Tree, events)
	if text := s.page("/timeline/2").text(); !strings.Contains(text, "BrokerChange #156") {
		t.Errorf("the controller's event lacks its number: %s", text)
	}
	if text := s.page("/timeline/1").text(); strings.Contains(text, "IsrChange #") {
		t.Errorf("the leader's line has a number: %s", text)
	}
}
