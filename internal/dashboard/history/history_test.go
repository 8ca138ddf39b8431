package history

import (
	"math"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestOutageNamesOnlyAnISRThatNoControllerCanHaveWritten(t *testing.T) {
	led, none := timeline.State{Leader: 1, ISR: ids{1}}, timeline.State{Leader: -1, Epoch: 1, ISR: ids{1}, Version: 1}
	for name, tc := range map[string]struct {
		found  timeline.State
		byHand bool
	}{
		"unchanged":                  {none, false},
		"rewritten":                  {timeline.State{Leader: -1, Epoch: 1, ISR: ids{2}, Version: 2}, true},
		"another controller between": {timeline.State{Leader: -1, Epoch: 3, ISR: ids{2}, Version: 3}, false},
	} {
		elected := timeline.State{Leader: tc.found.ISR[0], Epoch: tc.found.Epoch + 1, ISR: tc.found.ISR, Version: tc.found.Version + 1}
		ring := timeline.NewRing()
		ring.Add(timeline.Event{Seq: 1, Time: at(1), Name: "BrokerChange", Changes: change("replica-offline", &led, none)})
		ring.Add(timeline.Event{Seq: 2, Time: at(9), Name: "ControllerChange", Changes: change("offline", &tc.found, elected)})
		h := New(ring).History(orders0, math.MaxUint64, ids{1, 2}, func(kafka.BrokerID) bool { return false })
		if len(h.Outages) != 1 || (h.Outages[0].Rewrite != nil) != tc.byHand {
			t.Errorf("%s: the outages are %+v", name, h.Outages)
		}
	}
}
