package witness

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

func TestTheQuestionNamesTheOldestTopicsWithALeadership(t *testing.T) {
	state := statemachine.NewContext(statemachine.Options{})
	for name, czxid := range map[string]int64{"a": 40, "b": 20, "c": 50, "d": 30, "never-led": 10, "not-read-yet": 0} {
		topic := state.AddTopic(name)
		topic.Czxid = czxid
		p := state.SetAssignment(topic, 0, kafka.ReplicaAssignment{})
		if name != "never-led" {
			p.SetLeadership(kafka.Leadership{})
		}
	}
	if got := fmt.Sprint(oldestLedPartitions(state)); got != "[b-0 d-0 a-0]" {
		t.Errorf("the question is about %s", got)
	}
}
