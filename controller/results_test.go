package controller_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// A write that has no effect is not recorded as done. The timeline lists a notable result by default, so that the client
// learns why nothing has happened.
func TestEventWithoutAnEffectSaysWhy(t *testing.T) {
	for name, c := range map[string]struct {
		before, action, reason string
		notable                bool
	}{
		"the preferred replica leads": {"", "preferred t-0", "broker 1, the preferred replica, already leads t-0", true},
		"an edit adds no partition":   {"", "topic t 0=1,2,3", "the topic has no new partition", true},
		// A topic without partitions is not new at each listing.
		"a listing shows no change": {`create /brokers/topics/u {"version":2,"partitions":{}}`, "event 1 TopicChange", "no topic is new or gone", false},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New(nil)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := s.Play(c.before); err != nil {
				t.Fatal(err)
			}
			var records []record.Record
			s.World().Active().Controller().SetRecorder(func(r record.Record) { records = append(records, r) })
			if _, err := s.Play(c.action); err != nil {
				t.Fatal(err)
			}
			want := outcome.Result{Outcome: problem.NothingToDo, Reason: c.reason, Notable: c.notable}
			if got := records[0].Result; got == nil || *got != want {
				t.Errorf("the result is %#v, want %#v", got, want)
			}
		})
	}
}
