package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Another connection's Produce may have passed the port just before the fault hit.
func TestDyingBrokerTakesOnlyItsLastProduce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V3_9IV0, &brokers.LogOptions{}, nil)
		defer c.end(t)
		c.lead(t, 1, 5, 1, 2, 3)
		time.Sleep(time.Second)
		leader := c.host.Node(1)
		if ready, err := leader.PrepareDeath(t.Context(), false); !ready {
			t.Fatal("an idle leader is not ready: ", err)
		}
		for _, last := range []bool{false, true} {
			row := brokers.ProduceRow{Partition: t0, Records: commitlog.Encode(commitlog.Record{})}
			row.Last = last
			answered := false
			leader.Produce(&brokers.ProduceRequest{Acks: brokers.AcksLeader, Rows: []brokers.ProduceRow{row}}, func([]brokers.ProduceResult) { answered = true })
			synctest.Wait()
			if answered != last {
				t.Errorf("the request is the last: %t; it was answered: %t", last, answered)
			}
		}
		time.Sleep(time.Second)
		if own, copied := c.state(t, 1).Log.End, c.state(t, 2).Log.End; own != 1 || copied != 0 {
			t.Errorf("the leader has %d records, and a follower %d", own, copied)
		}
	})
}
