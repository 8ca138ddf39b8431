package invoices_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// readInvoice writes one record to a topic of three partitions. It returns a consumer that has read it, but not committed.
func readInvoice(t *testing.T) (*zktest.Cluster, *kgo.Client) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Topic("invoices", 3, 3))
	servers, err := c.BootstrapServersOn("PLAINTEXT")
	must(t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(servers, ",")...),
		kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("invoices"), kgo.DisableAutoCommit())
	must(t, err)
	t.Cleanup(client.Close)
	must(t, client.ProduceSync(ctx, &kgo.Record{Topic: "invoices", Value: []byte("5")}).FirstErr())
	must(t, client.PollFetches(ctx).Err())
	return c, client
}

func TestEmptyPartitionsNeedNoCommit(t *testing.T) {
	c, billing := readInvoice(t)
	must(t, billing.CommitUncommittedOffsets(t.Context()))
	must(t, c.AwaitCommitted(t.Context(), "billing", "invoices"))
}

func TestWaitFailsWithoutACommit(t *testing.T) {
	c, _ := readInvoice(t)
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if c.AwaitCommitted(ctx, "billing", "invoices") == nil {
		t.Error("the wait succeeded, although the invoice was only read")
	}
}
