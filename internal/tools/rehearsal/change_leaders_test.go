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

// endsAt has brokers tell that both partitions of "pay" end at the given offsets, or else at 0.
func endsAt(ends map[kafka.BrokerID]int64) Options {
	return asked(func(c *brokermeta.Cluster) {
		for i, b := range c.Brokers {
			c.Brokers[i].Leaderless.Ends = map[kafka.TopicPartition]int64{pay0: ends[b.ID], {Topic: "pay", Partition: 1}: ends[b.ID]}
		}
	})
}

func TestUncleanElectionDuringAReassignment(t *testing.T) {
	pay1 := kafka.TopicPartition{Topic: "pay", Partition: 1}
	named, only13 := Elect{Partitions: []kafka.TopicPartition{pay0}, Unclean: true}, endsAt(map[kafka.BrokerID]int64{13: 300})

	addedDown := without("/brokers/ids/14")
	const refusal = "error reassignment-in-progress pay-0: broker 13 should lead, but cannot be put first during a reassignment that adds a broker which is down; "
	lastDown := given(moving, addedDown, without("/brokers/ids/11"), without("/controller"), state(pay0, -1, 11))
	r := run(t, lastDown, named, only13)
	found(t, r, refusal+"start broker 14, or else cancel that reassignment, or else stop broker 12")
	equal(t, "{}", r.Moves)
	found(t, run(t, lastDown, named, endsAt(map[kafka.BrokerID]int64{12: 300})), "warning unclean-election pay-0")

	// With an empty ISR, the cancellation would be refused. The other partitions get their leaders.
	r = run(t, given(moving, addedDown, state(pay0, -1), state(pay1, -1)), Elect{Unclean: true}, only13)
	found(t, r, refusal+"start broker 14, or else stop broker 12", "warning unclean-election pay-1")

	replacing13 := set("/brokers/topics/pay", `{"version":2,"partitions":{"0":[11,12,13],"1":[12,13,11]},"adding_replicas":{"0":[11]},"removing_replicas":{"0":[13]}}`)
	r = run(t, given(replacing13, state(pay0, -1)), named, only13)
	found(t, r, "warning unclean-election pay-0")
	equal(t, "[11,12]", r.Moves["pay-0"].Replicas)
}

// The command may elect the shorter log for its leader epoch, and it never takes the first one unseen.
func TestUncleanElectionWithAnEmptyISRNamesNoOtherLeader(t *testing.T) {
	emptied, named := given(state(pay0, -1)), Elect{Partitions: []kafka.TopicPartition{pay0}, Unclean: true}
	for _, o := range []Options{endsAt(map[kafka.BrokerID]int64{12: 200, 13: 300}), {}} {
		r := run(t, emptied, named, o)
		found(t, r, "warning unclean-election pay-0: the result leaves out its election")
		equal(t, "{}", r.Moves)
	}
	equal(t, "13", run(t, emptied, named, endsAt(map[kafka.BrokerID]int64{13: 300})).Moves["pay-0"].LeaderAfter)
}
