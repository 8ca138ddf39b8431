package checkout_test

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

// send writes one order with acks=1.
func send(t *testing.T, c *zktest.Cluster, partition int32) error {
	client, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.ClientID("checkout"),
		kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	must(t, err)
	defer client.Close()
	return client.ProduceSync(t.Context(), &kgo.Record{Topic: "orders", Partition: partition, Value: []byte("tea")}).FirstErr()
}

func TestOnlyTheSecondOrderOfAPartitionIsRefused(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.TopicWith("orders", 2, 3, map[string]string{"min.insync.replicas": "2"}))
	big := zktest.Requests{API: "Produce", Partition: "orders-1", ClientID: "checkout", Skip: 1, Times: zktest.UntilCleared, Name: "big"}
	must(t, c.FailRequests(big, "MESSAGE_TOO_LARGE"))
	must(t, send(t, c, 0))
	must(t, send(t, c, 1))
	if missed := c.MissedFaults(); len(missed) != 1 {
		t.Errorf("the missed faults are %q", missed)
	}
	if err := send(t, c, 1); !errors.Is(err, kerr.MessageTooLarge) {
		t.Errorf("got %v", err)
	}
	must(t, c.AwaitHits(t.Context(), "big", 1))
	c.ClearRequestFaults()
	must(t, send(t, c, 1))
	if hits, err := c.Hits("big"); hits != 1 || err != nil {
		t.Errorf("%d hits; error %v", hits, err)
	}
}

func TestOrderWithAcks1IsLost(t *testing.T) {
	ctx := t.Context()
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Brokers(2), zktest.Set("replica.lag.time.max.ms", "600000"), zktest.Topic("orders", 1, 2))
	const leader, follower = 2, 1
	must(t, c.Pause(ctx, follower))
	must(t, send(t, c, 0))
	must(t, c.Kill(ctx, leader))
	must(t, c.Start(ctx, leader))
	losses, err := c.LostRecords(ctx)
	must(t, err)
	if len(losses) != 1 || losses[0].Records != 1 || losses[0].ClientID != "checkout" || losses[0].Leader != follower {
		t.Errorf("the losses are %+v", losses)
	}
}
