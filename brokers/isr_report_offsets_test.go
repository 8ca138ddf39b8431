package brokers_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// stalled returns a leader that has proposed to remove broker 2, for which a write of 10 records has waited for 4.5 s.
func stalled[E brokers.Effect](t *testing.T, v kafka.ProtocolVersion, minISR int) *reports {
	topic := brokers.DefaultTopicConfig()
	topic.MinISR = minISR
	r := observeWith[E](t, brokers.Options{Version: v, ReplicaLagTimeMax: 3 * time.Second, Logs: &brokers.LogOptions{Topic: topic}})
	r.step(firstFetch(2))
	r.step(r.performHeld())
	r.write(10)
	r.pass(4500 * time.Millisecond)
	return r
}

// write appends n records with acks=all, which wait for longer than any test.
func (r *reports) write(n int) {
	request := producing(n, brokers.AcksAll)
	request.Timeout = time.Hour
	r.step(brokers.Produce{Request: request, Reply: func([]brokers.ProduceResult) {}})
}

func wantOffsets(t *testing.T, when string, got isrreport.PackedOffsets, want *isrreport.Offsets) {
	t.Helper()
	if diff := cmp.Diff(want, got.Unpack()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", when, diff)
	}
}

// logsWith returns the replicas if broker 2 has no record and broker 3 has never fetched.
func logsWith(leaderEnd, lagMs int64) []isrreport.Replica {
	return []isrreport.Replica{{Broker: 1, LogEndOffset: leaderEnd}, {Broker: 2, LagMs: lagMs}, {Broker: 3, LogEndOffset: -1}}
}

func TestShrinkIsReportedWithItsOffsets(t *testing.T) {
	for name, r := range map[string]*reports{
		"by znode":          stalled[brokers.WriteISRs](t, kafka.V2_6IV0, 1),
		"by AlterPartition": stalled[brokers.AskAlterPartition](t, kafka.V3_9IV0, 1),
	} {
		r.write(5)
		r.pass(time.Second)
		r.step(r.performHeld())
		proposed := &isrreport.Offsets{Replicas: logsWith(10, 4500), WaitingWrites: 1, MaxLagMs: 3000}
		wantOffsets(t, name+", proposed", r.ends[1].Offsets, proposed)
		wantOffsets(t, name+", overdue", r.overdue[0].LaterOffsets, &isrreport.Offsets{Replicas: logsWith(15, 0), WaitingWrites: 2})
		wantOffsets(t, name+", confirmed", r.ends[1].LaterOffsets, &isrreport.Offsets{Replicas: logsWith(15, 0), WaitingWrites: 2, RaisedTo: 15, ReleasedWrites: 2})
	}
}

func TestOffsetsNameTheMinimumThatHoldsTheHighWatermark(t *testing.T) {
	r := stalled[brokers.AskAlterPartition](t, kafka.V3_9IV0, 2)
	r.step(r.performHeld())
	wantOffsets(t, "confirmed", r.ends[1].LaterOffsets, &isrreport.Offsets{Replicas: logsWith(10, 0), WaitingWrites: 1, MinISR: 2})
}

func TestReplacedLeaderReportsOnlyTheOffsetsOfItsProposal(t *testing.T) {
	r := stalled[brokers.AskAlterPartition](t, kafka.V3_9IV0, 1)
	r.elect(2)
	if end := r.ends[1]; end.Offsets == "" || end.LaterOffsets != "" {
		t.Errorf("it reports %+v and then %+v", end.Offsets.Unpack(), end.LaterOffsets.Unpack())
	}
}
