package orders_test

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newProducer(t *testing.T, c *zktest.Cluster) *kgo.Client {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.DefaultProduceTopic("orders"))
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func TestOrdersOutliveTheirLeader(t *testing.T) {
	ctx, c := t.Context(), zktest.StartCluster(t, zktest.Topic("orders", 1, 3))
	must(t, newProducer(t, c).ProduceSync(ctx, kgo.StringRecord("tea")).FirstErr())
	old := c.Leader("orders", 0)
	must(t, c.Kill(ctx, old))
	_, err := c.AwaitLeader(ctx, "orders", 0, old)
	must(t, err)
	second, err := newProducer(t, c).ProduceSync(ctx, kgo.StringRecord("milk")).First()
	must(t, err)
	if second.Offset != 1 {
		t.Errorf("the second order has offset %d", second.Offset)
	}
}

func TestRefusedOrderIsReported(t *testing.T) {
	ctx, c := t.Context(), zktest.StartCluster(t, zktest.Brokers(1))
	must(t, c.CreateTopic(ctx, "orders", 1, 1))
	must(t, c.FailRequests(zktest.Requests{API: "Produce", Topic: "orders"}, "MESSAGE_TOO_LARGE"))
	if err := newProducer(t, c).ProduceSync(ctx, kgo.StringRecord("tea")).FirstErr(); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("got %v", err)
	}
	c.ClearRequestFaults()
	must(t, newProducer(t, c).ProduceSync(ctx, kgo.StringRecord("tea")).FirstErr())
}
