package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// Kafka takes each move through its steps alone (spec/controller.md §7.9). More than 16 moves share their writes here,
// and none may be lost or held up for that (DESIGN.md#reassignments).
func TestMovesOfALargePlan(t *testing.T) {
	// All 17 partitions move to broker 4. Broker 1 leads a-0 and the even ones of t, and broker 2 the odd ones.
	topic, moves := "topic t", "a-0=4"
	for p := range 16 {
		topic += fmt.Sprintf(" %d=%d", p, p%2+1)
		moves += fmt.Sprintf(" t-%d=4", p)
	}
	const (
		writeOfT = "set /brokers/topics/t "
		stateOfA = "/brokers/topics/a/partitions/0/state"
		// The answers of both old leaders are queued before the controller handles either.
		bothAnswer = "pause 3; unmute 1,2; forget; unpause 3; "
		// Two further moves, whose leader reports both ISRs at once.
		smallPlan = "topic u 0=2 1=2; api reassign u-0=1 u-1=1; forget; hold isr u-0 2,1; isr u-1 2,1; sent"
	)
	start := "api reassign " + moves + "; "
	for name, c := range map[string]struct {
		option, script string
		text           string
		count          int // how often the output has the text
	}{
		"a topic is written once at the start": {
			script: "forget; " + start + "writes",
			text:   writeOfT, count: 1,
		},
		"but for each move in Kafka's order": {
			option: "kafka-order",
			script: "forget; " + start + "writes",
			text:   writeOfT, count: 16,
		},
		"a refused topic does not stop the next": {
			script: "fault 3 set /brokers/topics/a no-auth; " + start + "api list",
			text:   "AR=[4]", count: 16,
		},
		"answers that come together share a write, each time": {
			script: start + "mute 1,2; isr t-0 1,4; isr t-1 2,4; " + bothAnswer +
				"mute 1,2; isr t-2 1,4; isr t-3 2,4; " + bothAnswer + "writes",
			text: writeOfT, count: 1,
		},
		"a silent old leader holds up only its own moves": {
			script: start + "mute 1; isr t-0 1,4; isr t-1 2,4; isr t-3 2,4; assign t-0 t-1 t-3",
			text:   "RS=[4]\n", count: 2,
		},
		"a failed election does not stop the next move": {
			script: start + "before 3 get " + stateOfA + " | fault 3 set " + stateOfA + " no-auth; " +
				"hold isr a-0 1,4; isr t-0 1,4; assign a-0 t-0; queues",
			text: "moving=[a-0 t-1 ", count: 1,
		},
		"nor does it give the next move its replicas": {
			script: start + "mute 2; before 3 get " + stateOfA + " | fault 3 set " + stateOfA + " no-auth; " +
				"hold isr a-0 1,4; isr t-1 2,4; api list",
			text: "t-1 RS=[4,2] AR=[4] RR=[2]", count: 1,
		},
		"an entry that has just ended does not hide the next": {
			script: "api reassign a-0=4; mute 1; isr a-0 1,4; reassign " + moves + "; api list",
			text:   "AR=[4]", count: 17,
		},
		"a small plan joins a large one": {
			script: start + smallPlan,
			text:   "SR(2; u-0 LE=2, u-1 LE=2)", count: 1,
		},
		"a small plan takes Kafka's steps after a large one has ended": {
			script: start + "catchup; " + smallPlan,
			text:   "SR(2; u-0 LE=2)", count: 1,
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New(strings.Fields("empty brokers=1,2,3,4 controller=3 " + c.option))
			if err != nil {
				t.Fatal(err)
			}
			out, err := s.Play(strings.ReplaceAll("topic a 0=1; "+topic+"; "+c.script, "; ", "\n"))
			if err != nil {
				t.Fatal(err)
			}
			if strings.Count(out, c.text) != c.count || strings.Contains(out, "INVARIANT") {
				t.Errorf("want %q %d times, got\n%s", c.text, c.count, out)
			}
		})
	}
}
