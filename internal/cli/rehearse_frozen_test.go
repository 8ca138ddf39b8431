package cli

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestRehearseStopOfAFrozenFollower(t *testing.T) {
	t.Parallel()
	c := startThroughZooKeeper(t, zktest.Release("3.9"), zktest.Set("replica.lag.time.max.ms", "600000"))
	frozen, err := c.AddBroker(t.Context(), "") // not the controller
	if err != nil || frozen != 4 {
		t.Fatal(frozen, err)
	}
	c.want("topics create pay --replica-assignment 1:4", 0, "created")
	c.settle("topics describe", `pay +0 +1 `)
	producer, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	produce := func() {
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "pay"}).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}
	produce() // it finds the leader while all brokers answer
	c.fault("freeze", frozen)
	produce()
	produce() // a fetch that was under way may have taken the other
	c.want("rehearse stop 4", 0, `writes\s+to\s+pay-0\s+with\s+acks=all\s+wait`)
}
