package rehearsal

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestUncleanElectionAmongLogsOfDifferentLengths(t *testing.T) {
	offline := given(without("/brokers/ids/11"), without("/controller"), state(pay0, -1, 11))
	lengths := asked(func(c *brokermeta.Cluster) {
		c.Broker(12).Leaderless.Ends = map[kafka.TopicPartition]int64{pay0: 200}
		c.Broker(13).Leaderless.Ends = map[kafka.TopicPartition]int64{pay0: 300}
	})
	longest := Elect{Partitions: []kafka.TopicPartition{pay0}, Unclean: true}
	r := run(t, offline, longest, lengths)
	found(t, r, "warning unclean-election pay-0")
	equal(t, "13,[11,12,13]", r.Moves["pay-0"].LeaderAfter, r.Moves["pay-0"].Replicas)

	first := longest
	first.First = true
	r = run(t, offline, first, lengths)
	found(t, r, "warning shorter-log-wins pay-0: 200 on broker 12 and 300 on broker 13", "warning unclean-election pay-0")
	equal(t, "12", r.Moves["pay-0"].LeaderAfter)

	if r = run(t, offline, longest, Options{}); !strings.Contains(text(r.NotChecked), "which replica of pay-0 has the longest log") {
		t.Errorf("without the brokers' answers, not checked: %v", r.NotChecked)
	}
}

func TestUncleanElectionDuringAReassignment(t *testing.T) {
	pay1 := kafka.TopicPartition{Topic: "pay", Partition: 1}
	longestOn := func(id kafka.BrokerID) Options {
		return asked(func(c *brokermeta.Cluster) {
			for i := range c.Brokers {
				c.Brokers[i].Leaderless.Ends = map[kafka.TopicPartition]int64{pay0: 200, pay1: 200}
			}
			c.Broker(id).Leaderless.Ends[pay0] = 300
		})
	}
	const refusal = "error reassignment-in-progress pay-0: broker 13 has the longest log, but cannot be put first during a reassignment; "
	named := Elect{Partitions: []kafka.TopicPartition{pay0}, Unclean: true}

	lastDown := given(moving, without("/brokers/ids/11"), without("/controller"), state(pay0, -1, 11))
	r := run(t, lastDown, named, longestOn(13))
	found(t, r, refusal+"cancel that reassignment, or stop broker 12")
	equal(t, "{}", r.Moves)
	found(t, run(t, lastDown, named, longestOn(12)), "warning unclean-election pay-0")

	// With an empty ISR, the cancellation would be refused. The other partitions get their leaders.
	r = run(t, given(moving, state(pay0, -1), state(pay1, -1)), Elect{Unclean: true}, longestOn(13))
	found(t, r, refusal+"stop broker 12", "warning unclean-election pay-1")
}
