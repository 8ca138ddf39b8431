package replay

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
)

// shrink returns broker 1's removal of broker 2, which lacks the 10 records of a waiting write.
func shrink(via string, later isrreport.Offsets) eventlog.ISRChange {
	c := proposal(30, via, 1, 1, ids{1, 2}, ids{1})
	c.Cause = "broker 2 last caught up 4.4 s ago, LEO 0 of 10"
	began := isrreport.Offsets{Replicas: []isrreport.Replica{{Broker: 1, LogEndOffset: 10}, {Broker: 2, LagMs: 4400}}, WaitingWrites: 1, MaxLagMs: 3000}
	later.Replicas = []isrreport.Replica{{Broker: 1, LogEndOffset: 20}, {Broker: 2}}
	c.Proposal.Offsets, c.Proposal.LaterOffsets = began.Pack(), later.Pack()
	return c
}

// afterReassignment returns the replay of a leader's lines, with both brokers in the drawing.
func afterReassignment(t *testing.T, lines ...any) *Replay {
	t.Helper()
	return Build(ringOf(slices.Concat([]any{playedMove()}, lines)...), Query{From: 2})
}

// wantLogs compares each step's bars, as "end/high watermark", with the writes that wait and the clocks of lags.
func wantLogs(t *testing.T, r *Replay, want ...string) {
	t.Helper()
	got := slicesx.Map(r.Steps, func(s Step) string {
		var parts []string
		for _, b := range slicesx.Filter(s.Brokers, func(b Broker) bool { return b.Log != nil }) {
			parts = append(parts, fmt.Sprintf("%d/%d", b.Log.End, b.Log.HighWatermark))
			if b.Log.OfLeader {
				parts = append(parts, fmt.Sprint(b.Log.Waiting, " waiting"))
			}
			if b.Log.Lag != nil {
				parts = append(parts, b.Log.Lag.Says)
			}
		}
		return strings.Join(parts, ", ")
	})
	if !slices.Equal(got, want) {
		t.Errorf("the steps draw\n%q, want\n%q", got, want)
	}
}

func kafkasMethods(r *Replay) []string {
	return slicesx.Map(r.Steps, func(s Step) string { return s.Method.Kafka })
}

const lagging = "10/0, 1 waiting, 0/0, over 3 s"

func TestWatermarkWaitsUntilTheFollowerHasLeft(t *testing.T) {
	for via, stored := range map[string]string{eventlog.ViaZnode: "ReplicationUtils.updateLeaderAndIsr", eventlog.ViaAlterPartition: "Partition.handleAlterPartitionUpdate"} {
		r := afterReassignment(t, shrink(via, isrreport.Offsets{WaitingWrites: 2, RaisedTo: 20, ReleasedWrites: 2}))
		wantSteps(t, r, "4.4 s ago, longer than replica.lag.time.max.ms (3 s). The high watermark waits at 0 of 10, which holds up 1 write with acks=all.",
			"without broker 2", "[1]", "no longer waits for broker 2, and moves from 0 to 20, so the leader answers 2 writes with acks=all.")
		wantLogs(t, r, lagging, lagging, "20/0, 2 waiting, 0/0", "20/20, 0 waiting, 0/20")
		want := []string{"Partition.getOutOfSyncReplicas", "Partition.maybeShrinkIsr", stored, "Partition.maybeIncrementLeaderHW"}
		if got := kafkasMethods(r); !slices.Equal(got, want) {
			t.Errorf("%s: the methods are %q, want %q", via, got, want)
		}
		if leader := r.Steps[0].Brokers[0]; leader.Maximal+leader.Proposed != "" {
			t.Errorf("%s: before it proposes, the leader is %+v", via, leader)
		}
	}
}

func TestWatermarkStaysBelowTheMinimumISR(t *testing.T) {
	r := afterReassignment(t, shrink(eventlog.ViaAlterPartition, isrreport.Offsets{WaitingWrites: 1, MinISR: 2}))
	wantSteps(t, r, "last caught up", "asks", "confirms", "smaller than min.insync.replicas (2). The high watermark waits at 0 of 20, which holds up 1 write")
}

func TestShrinkThatCannotBeStoredKeepsWritesWaiting(t *testing.T) {
	waits := shrink(eventlog.ViaZnode, isrreport.Offsets{WaitingWrites: 2})
	waits.Proposal.Clocks, waits.Proposal.Waits, waits.Proposal.Result = nil, true, "no answer"
	overtaken := shrink(eventlog.ViaZnode, isrreport.Offsets{})
	overtaken.Proposal.Clocks, overtaken.Proposal.LaterOffsets, overtaken.Proposal.Result = nil, "", "a LeaderAndIsr came before the answer"
	r := afterReassignment(t, waits, overtaken)
	wantSteps(t, r, "last caught up", "proposes", "keeps the ISR [1,2]. The high watermark waits at 0 of 20, which holds up 2 writes", "a LeaderAndIsr came")
	wantLogs(t, r, lagging, lagging, "20/0, 2 waiting, 0/0", "")
}

func TestExpansionShowsThatTheFollowerHasReachedTheWatermark(t *testing.T) {
	c := proposal(1, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})
	o := isrreport.Offsets{Replicas: []isrreport.Replica{{Broker: 1, LogEndOffset: 12}, {Broker: 2, LogEndOffset: 10}, {Broker: 3, LogEndOffset: 11}}, HighWatermark: 10}
	c.Proposal.Offsets = o.Pack()
	r := afterReassignment(t, c)
	wantSteps(t, r, "Broker 3 fetches from offset 11, so it has every record below the high watermark (10)", "has caught up", "writes the ISR")
	wantLogs(t, r, "12/10, 0 waiting, 10/10, 11/10", "12/10, 0 waiting, 10/10, 11/10", "")
}

func TestLogWithoutOffsetsHasTheCauseButNoBars(t *testing.T) {
	c := shrink(eventlog.ViaZnode, isrreport.Offsets{})
	c.Proposal.Offsets, c.Proposal.LaterOffsets = "", ""
	r := afterReassignment(t, c)
	wantSteps(t, r, "broker 2 last caught up 4.4 s ago, log end offset 0 of 10", "proposes", "writes the ISR")
	wantLogs(t, r, "", "", "")
	c.Proposal = nil
	wantSteps(t, afterReassignment(t, c), "broker 2 last caught up 4.4 s ago, log end offset 0 of 10")
}

func TestLeaderThatWritesTheZnodeHasNoMaximalISR(t *testing.T) {
	waits := proposal(1, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1, 2, 3})
	waits.Proposal.Clocks, waits.Proposal.Waits, waits.Proposal.Result = nil, true, "no answer"
	for _, c := range []eventlog.ISRChange{waits, shrink(eventlog.ViaZnode, isrreport.Offsets{})} {
		for _, s := range afterReassignment(t, c).Steps {
			if strings.Contains(s.Says, "maximal") || s.Brokers[0].Maximal != "" {
				t.Errorf("%q has the maximal ISR %q", s.Says, s.Brokers[0].Maximal)
			}
		}
	}
}

func TestSmallestLagIsVisible(t *testing.T) {
	const end = 1_000_000
	o := &isrreport.Offsets{Replicas: []isrreport.Replica{{Broker: 1, LogEndOffset: end}, {Broker: 2, LogEndOffset: end - 1, LagMs: 3014}}, MaxLagMs: 3000}
	if leader, follower := drawLog(1, nil, o), drawLog(2, nil, o); leader.Fill-follower.Fill < 10 || lagText(&o.Replicas[1], o) != "3.014 s" {
		t.Errorf("the leader is %+v, and the follower %+v", leader, follower)
	}
}

func TestFollowerThatNeverFetchedHasNoOffset(t *testing.T) {
	c := proposal(30, eventlog.ViaZnode, 1, 1, ids{1, 2}, ids{1})
	c.Cause = "broker 2 never caught up, LEO -1 of 0"
	old := c
	old.Proposal = nil
	for _, line := range []eventlog.ISRChange{c, old} {
		const want = "broker 2 never caught up, and has not fetched from this leader"
		if r := latest(t, ringOf(line)); !strings.Contains(r.Steps[0].Says, want) || r.Title != want {
			t.Errorf("%q begins with %q", r.Title, r.Steps[0].Says)
		}
	}
}
