package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Only one follower that the leader drops again and again is flapping; see TestFlappingHint.
func TestOtherExpansionsAreNoFlapping(t *testing.T) {
	wantNoHint := func(t *testing.T, c brokers.Counters, expansions int) {
		t.Helper()
		if c.FlappingHints != 0 || c.ISRExpands != expansions {
			t.Errorf("%d hints after %d expansions, want none after %d", c.FlappingHints, c.ISRExpands, expansions)
		}
	}
	t.Run("new replicas join", func(t *testing.T) {
		s := newStepper[brokers.Announce](t, brokers.Options{Version: kafka.V2_6IV0})
		s.lead(1, 2, 3, 4)
		for id := kafka.BrokerID(2); id <= 4; id++ {
			s.step(firstFetch(id))
		}
		wantNoHint(t, s.b.Snapshot().Counters, 3)
	})
	t.Run("the controller removes a follower", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, nil)
			defer c.end(t)
			for epoch := int32(6); epoch < 9; epoch++ {
				c.lead(t, 1, epoch, 1, 2)
				time.Sleep(2 * time.Second)
			}
			wantNoHint(t, c.gauges(t).Counters, 3)
		})
	})
	t.Run("two followers fall behind twice", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, nil)
			defer c.end(t)
			for _, id := range []kafka.BrokerID{2, 3, 2, 3} {
				c.fault(t, brokers.FaultRequest{Broker: id, Op: "pause"})
				produce(t, c.host.Node(1), brokers.AcksAll, time.Minute, "x")
				c.fault(t, brokers.FaultRequest{Broker: id, Op: "resume"})
				time.Sleep(2 * time.Second)
			}
			wantNoHint(t, c.gauges(t).Counters, 4)
		})
	})
}
