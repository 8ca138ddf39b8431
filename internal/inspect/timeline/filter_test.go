package timeline

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestRangeAroundTheEndOfALongRecord(t *testing.T) {
	last := time.Date(2026, 1, 5, 3, 15, 0, 0, time.UTC)
	since, sinceErr := ParseMoment("03:00", last)
	until, untilErr := ParseMoment("04:00", last)
	if err := errors.Join(sinceErr, untilErr); err != nil {
		t.Fatal(err)
	}
	s := &Selection{Filter: Filter{Since: since, Until: until, All: true}}
	s.Add(Event{Seq: 1, Time: last.AddDate(0, 0, -2)})
	s.Add(Event{Seq: 2, Time: last})
	if got := s.Take(); len(got) != 1 || got[0].Seq != 2 {
		t.Errorf("got %+v, want only the last event", got)
	}
}

// Kafka forbids such names, but a znode that was written by hand can have one.
func TestAPartitionsScopeIsNeverAPattern(t *testing.T) {
	for _, topic := range []string{"ord*", "[ord", "[o]rders"} {
		scope := Scope{topic, new(int32(0))}
		if own, other := scope.HasName(topic+"-0"), scope.HasName("orders-0"); !own || other {
			t.Errorf("the scope of %s-0 has that partition: %t, and orders-0: %t", topic, own, other)
		}
	}
}

func TestScopeKeepsTheEndOfItsReassignment(t *testing.T) {
	ends := writing("completes", 10, 1)
	ends.Writes = []Write{{Op: "set", Path: zkpaths.TopicPath("other")}, {Op: "delete", Path: zkpaths.ReassignPartitions}}
	for scope, want := range map[Scope]int{{Topic: "orders"}: 1, ScopeOf(orders0): 1, {Topic: "third"}: 0} {
		s := &Selection{Filter: Filter{Scope: scope}}
		s.Add(*ends)
		got := s.Take()
		if len(got) != want {
			t.Errorf("%v has %d events, want %d", scope, len(got), want)
		} else if want == 1 && !reflect.DeepEqual(got[0].Writes, ends.Writes[1:]) {
			t.Errorf("%v has the writes %+v", scope, got[0].Writes)
		}
	}
	h := NewHistory(orders0)
	h.Add(*ends)
	if x, _ := h.Explain(""); x.Deleted != nil {
		t.Error("the deletion of the plan passes for that of the topic")
	}
}
