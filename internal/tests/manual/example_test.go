package manual

import (
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestLeaderDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.Fixture(), zktest.InMemory(), zktest.Topic("orders", 1, 3))
		check(t, c.KillAt(zktest.Requests{API: "Produce"}))
		producer := c.Client(t, "")
		check(t, producer.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Value: []byte("tea")}).FirstErr())
		if lost, err := c.LostRecords(t.Context()); err != nil || len(lost) > 0 {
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
