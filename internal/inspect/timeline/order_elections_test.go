package timeline

import (
	"iter"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
)

func TestNoteAboutRecordsStandsBehindItsElection(t *testing.T) {
	byArrival := func(all ...*Event) []*Event {
		return ByCauses(all, func(e *Event) *Event { return e }, func(e *Event) iter.Seq[*Change] { return e.eachChange })
	}
	first, next, ofNewTopic := writing("first", 10, 1), writing("next", 20, 2), writing("of a new topic", 50, 1)
	for _, at := range []int{5, 11, 25} { // the broker's clock may be wrong
		loss := &Event{Name: RecordsLostEvent, Time: second(at), Partition: "orders-0",
			Losses: []acked.Loss{{Topic: "orders", Election: acked.Election{Leader: 1, LeaderEpoch: 1}}}}
		wantOrder(t, byArrival(loss, first, next, ofNewTopic), []*Event{first, loss, next, ofNewTopic})
		wantOrder(t, byArrival(first, next, loss, ofNewTopic), []*Event{first, next, loss, ofNewTopic})
	}
	for _, name := range []string{RecordsBackEvent, TruncationEvent, ReplacedLeaderEvent} {
		note := &Event{Name: name, Time: second(21), Partition: "orders-0"}
		wantOrder(t, byArrival(first, note, next, ofNewTopic), []*Event{first, next, note, ofNewTopic})
	}
}
