package shipping_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func connect(t *testing.T, c *zktest.Cluster) *kgo.Client {
	servers, err := c.BootstrapServersOn("PLAINTEXT")
	must(t, err)
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(servers, ",")...))
	must(t, err)
	t.Cleanup(client.Close)
	return client
}

func TestOrderOutlivesItsLeaderButNotAReset(t *testing.T) {
	ctx := t.Context()
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.Topic("orders", 1, 3))
	c.WarnOfMissedFaults(t)
	order := &kgo.Record{Topic: "orders", Value: []byte("tea"), Headers: []kgo.RecordHeader{{Key: "gift"}}}
	must(t, connect(t, c).ProduceSync(ctx, order).FirstErr())
	replicas, err := c.Replicas("orders", 0)
	must(t, err)
	must(t, c.Kill(ctx, replicas[0]))

	orders, err := c.Records(ctx, "orders")
	must(t, err)
	if len(orders) != 1 || orders[0].Key != nil || string(orders[0].Value) != "tea" || orders[0].Headers[0].Key != "gift" {
		t.Errorf("the orders are %+v", orders)
	}
	if losses, err := c.LostRecordsWith(ctx, zktest.LossOptions{Strict: true}); len(losses) > 0 || err != nil {
		t.Errorf("the losses are %+v; error %v", losses, err)
	}
	must(t, c.Reset(ctx))
	if orders, err := c.Records(ctx, "orders"); len(orders) > 0 || err != nil {
		t.Errorf("after the reset, the orders are %+v; error %v", orders, err)
	}
}

func TestShippingJoinsWithTheConsumerProtocol(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.ConsumerProtocol(), zktest.Topic("orders", 1, 3))
	join := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	join.Group, join.MemberID, join.RebalanceTimeoutMillis = "shipping", "packer", 60000
	join.SubscribedTopicNames = []string{"orders"}
	join.Topics = []kmsg.ConsumerGroupHeartbeatRequestTopic{}
	answer, err := join.RequestWith(t.Context(), connect(t, c))
	must(t, err)
	if answer.ErrorCode != 0 || answer.MemberEpoch < 1 {
		t.Errorf("the answer is %+v", answer)
	}
}
