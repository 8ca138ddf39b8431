package payments_test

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

func connect(t *testing.T, c *zktest.Cluster, options ...kgo.Opt) *kgo.Client {
	servers, err := c.BootstrapServersOn("PLAINTEXT")
	must(t, err)
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(strings.Split(servers, ",")...))...)
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func pay(t *testing.T, c *zktest.Cluster) {
	client := connect(t, c, kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite())
	must(t, client.ProduceSync(t.Context(), &kgo.Record{Topic: "payments", Value: []byte("5")}).FirstErr())
}

func TestGroupThatReadsGetsTheNextPayment(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Ports(0, 0, 0), zktest.Topic("payments", 1, 3))
	ledger := connect(t, c, kgo.ConsumerGroup("ledger"), kgo.ConsumeTopics("payments"), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	must(t, c.AwaitReading(ctx, "ledger", 1))
	pay(t, c)
	if payments := ledger.PollFetches(ctx).Records(); len(payments) != 1 {
		t.Errorf("the payments are %+v", payments)
	}
}

func TestLeaderThatDiesAtAWriteLosesIt(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Topic("payments", 1, 3))
	must(t, c.KillAt(zktest.Requests{API: "Produce", Topic: "payments"}))
	pay(t, c)
	if losses, err := c.LostRecords(t.Context()); len(losses) != 1 || err != nil {
		t.Errorf("the losses are %+v; error %v", losses, err)
	}
}

func TestLeaderWithoutZooKeeperIsReplaced(t *testing.T) {
	ctx := t.Context()
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Topic("payments", 1, 3))
	replicas, err := c.Replicas("payments", 0)
	must(t, err)
	must(t, c.CutZooKeeper(ctx, replicas[0]))
	if leader := c.Leader("payments", 0); leader != replicas[1] {
		t.Errorf("broker %d leads, of the replicas %v", leader, replicas)
	}
	must(t, c.Mend(ctx, replicas[0]))
	if faults, err := c.Faults(ctx); len(faults) > 0 || err != nil {
		t.Errorf("the faults are %+v; error %v", faults, err)
	}
}
