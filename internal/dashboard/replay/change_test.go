package replay

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestFaultDoesNotPartALossFromItsElection(t *testing.T) {
	ring, now := timeline.NewRing(), time.Unix(1, 0)
	isr := []kafka.BrokerID{1, 2}
	for _, e := range []timeline.Event{
		{Name: "BrokerChange", Seq: 1, Changes: []timeline.Change{{Topic: "orders", Cause: "offline",
			From: &timeline.State{Leader: 1, ISR: isr}, To: timeline.State{Leader: 2, Epoch: 1, ISR: isr[1:], Version: 1}}}},
		{Name: timeline.FaultEvent},
		{Name: timeline.RecordsLostEvent, Partition: "orders-0", Losses: []acked.Loss{{Topic: "orders", Election: acked.Election{Leader: 2, LeaderEpoch: 1}}}},
		{Name: timeline.FaultEvent},
	} {
		e.Time = now
		ring.Add(e)
	}
	for seq := uint64(1); seq <= 3; seq++ {
		if got := slicesx.Map(changeAround(ring, seq), (*timeline.Kept).Seq); !slices.Equal(got, []uint64{1, 2, 3}) {
			t.Errorf("the change of event %d has the events %v", seq, got)
		}
	}
}
