package dashboard_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestFirstPageFoldsInternalTopics(t *testing.T) {
	t.Parallel()
	b := treetest.Healthy()
	b.Topic(kafka.OffsetsTopic, slices.Repeat([]treetest.IDs{{11, 12}}, 50)...)
	b.State(kafka.OffsetsTopic, 7, 11, 11)
	s := saved(t, b.Tree, timeline.NewRing())
	home := s.page("/")
	rows := home.rows()
	if i := slices.IndexFunc(rows, func(name string) bool { return name[0] == '_' }); i < 1 || i != len(rows)-1 || home.one("#map-pager").text() != "" {
		t.Fatalf("the rows are %v", rows)
	}
	folded := home.one("#map").all("tr")[len(rows)]
	if !strings.Contains(folded.text(), "50 partitions 1 under-replicated") || folded.one("a").attrs["href"] != "/topic/__consumer_offsets" {
		t.Errorf("the folded row says %q, and leads to %q", folded.text(), folded.one("a").attrs["href"])
	}
	if !strings.Contains(s.get("/"), ">__consumer_<wbr>offsets<") {
		t.Error("the name has no place to break at")
	}
	for _, address := range []string{"/?filter=offsets", "/partitions", "/topic/__consumer_offsets"} {
		if rows := s.page(address).rows(); !slices.Contains(rows, "__consumer_offsets-7") {
			t.Errorf("%s has the rows %v", address, rows)
		}
	}
}

func TestSummariesFoldInternalTopics(t *testing.T) {
	t.Parallel()
	b, ring := treetest.Healthy(), timeline.NewRing()
	b.Topic(kafka.OffsetsTopic, treetest.IDs{11, 12})
	both := &timeline.State{Leader: 11, ISR: treetest.IDs{11, 12}}
	var changes []timeline.Change
	for n := range int32(50) {
		changes = append(changes, timeline.Change{Topic: kafka.OffsetsTopic, Partition: n, From: both, To: timeline.State{Leader: 12, ISR: treetest.IDs{12}}})
	}
	changes = append(changes, timeline.Change{Topic: "pay", From: both, To: timeline.State{Leader: 11, ISR: treetest.IDs{11}}})
	ring.Add(timeline.Event{Seq: 1, Name: "BrokerChange", Changes: changes})
	s := saved(t, b.Tree, ring)
	var got []string
	for _, row := range s.page("/timeline?kind=leader").one("#lines").one("summary").all("small") {
		got = append(got, row.text())
	}
	if want := []string{"pay-0 broker 12 left the ISR [11,12] → [11]", "__consumer_offsets 50 leaders moved, 50 ISRs shrank"}; !slices.Equal(got, want) {
		t.Errorf("the summary lists %q, want %q", got, want)
	}
	if own := fmt.Sprint(s.page("/topic/__consumer_offsets").lines()); !strings.Contains(own, "__consumer_offsets-0 leader 11 → 12") {
		t.Errorf("the topic's own page has %s", own)
	}
}

func TestAnISRKeepsTheOrderOfItsZnode(t *testing.T) {
	t.Parallel()
	b := treetest.Healthy()
	b.Topic("orders", treetest.IDs{11, 12, 13})
	b.State("orders", 0, 11, 11, 13, 12)
	if text := saved(t, b.Tree, timeline.NewRing()).page("/partition/orders-0").text(); strings.Count(text, "ISR [11,13,12]") != strings.Count(text, "ISR [") {
		t.Errorf("the page says %s", text)
	}
}
