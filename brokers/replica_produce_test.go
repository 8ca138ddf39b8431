package brokers_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Three acks=all writes wait, with timeouts in any order, while the follower copies any number of
// them, time passes or the leader resigns. Each is answered once, by whichever of these comes first.
func TestProducesInFlightEndInAnyOrder(t *testing.T) {
	for path := range choices.All() {
		w := &caseRun{t: t}
		var history []string
		run := func(format string, args ...any) {
			line := fmt.Sprintf(format, args...)
			history = append(history, line)
			cmd, arguments, err := datadriven.ParseLine(line)
			w.must(err)
			w.directive(&datadriven.TestData{Cmd: cmd, CmdArgs: arguments})
		}
		run("lead profile=C39 ar=1/2")
		a := w.brokers[1]
		var timeouts []int // in seconds, by offset
		got, want := make([]string, 3), make([]string, 3)
		for left := []int{1, 2, 3}; len(left) > 0; {
			offset := len(timeouts)
			timeouts = append(timeouts, choices.Take(path, &left))
			a.step(w.producing(1, brokers.AcksAll, time.Duration(timeouts[offset])*time.Second, func(r brokers.ProduceResult) { got[offset] += r.Error.String() }))
		}
		check := func(code kafka.ErrorCode, ends func(offset int) bool) {
			for offset := range want {
				if want[offset] == "" && ends(offset) {
					want[offset] = code.String()
				}
			}
			if !slices.Equal(got, want) {
				t.Fatalf("with the timeouts %v, after %q: the answers are %q, want %q", timeouts, history, got, want)
			}
		}
		all := func(int) bool { return true }
		for copied, seconds := 0, 0; slices.Contains(want, ""); {
			switch pick := path.Pick(2 + 3 - copied); pick {
			case 0:
				seconds++
				run("to %d", 1000*seconds)
				check(kafka.RequestTimedOut, func(offset int) bool { return timeouts[offset] <= seconds })
			case 1:
				history = append(history, "resign")
				w.tell(a, []kafka.BrokerID{1, 2}, &control.PartitionState{TopicPartition: t0, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}},
					Leadership: kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 2, LeaderEpoch: 6, ISR: []kafka.BrokerID{1, 2}, ZKVersion: 8}}})
				check(kafka.NotLeaderOrFollower, all)
			default:
				copied += pick - 1
				run("f 2@%d", copied)
				check(kafka.NoError, func(offset int) bool { return offset < copied })
			}
		}
		run("to 4000") // no timeout answers a second time
		check(kafka.RequestTimedOut, all)
	}
}
