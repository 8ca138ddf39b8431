package manual

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestLeaderDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 2))
		replicas, err := c.Replicas("orders", 0)
		check(t, err)
		leader, follower := replicas[0], replicas[1]
		check(t, c.Pause(t.Context(), follower))
		producer := c.Client(t, "", kgo.RequiredAcks(kgo.AllISRAcks()))
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("tea")}).FirstErr())
		check(t, c.Kill(t.Context(), leader))
		check(t, c.Start(t.Context(), leader))
		if lost, err := c.LostRecordsWith(t.Context(), zktest.LossOptions{Strict: true}); err != nil || len(lost) > 0 {
			t.Errorf("lost %+v, error %v", lost, err)
		}
	})
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
