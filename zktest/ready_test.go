package zktest_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// ask sends one request to one address.
func ask[R kmsg.Response](t testing.TB, c *zktest.Cluster, address string, req kmsg.Request) R {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.Dialer(c.DialKafka))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	resp, err := cl.SeedBrokers()[0].Request(t.Context(), req)
	if err != nil {
		t.Fatalf("%s: %v", address, err)
	}
	return resp.(R)
}

// metadata asks one node for topics; none is all.
func metadata(t testing.TB, c *zktest.Cluster, address string, topics ...string) *kmsg.MetadataResponse {
	t.Helper()
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		row := kmsg.NewMetadataRequestTopic()
		row.Topic = kmsg.StringPtr(name)
		req.Topics = append(req.Topics, row)
	}
	return ask[*kmsg.MetadataResponse](t, c, address, req)
}

// mustServe looks at a topic once, on every broker.
func mustServe(t testing.TB, c *zktest.Cluster, topic string, partitions int) {
	t.Helper()
	for _, at := range c.Bootstrap() {
		got := metadata(t, c, at, topic).Topics[0]
		if got.ErrorCode != 0 || len(got.Partitions) != partitions {
			t.Errorf("%s tells of %s: %v, %d partitions", at, topic, kafka.ErrorCode(got.ErrorCode), len(got.Partitions))
		}
		for _, p := range got.Partitions {
			if p.ErrorCode != 0 || p.Leader < 0 {
				t.Errorf("%s tells of %s-%d: %v", at, topic, p.Partition, kafka.ErrorCode(p.ErrorCode))
			}
		}
	}
}

// Every broker knows a topic as soon as the cluster is there, or the topic was created.
func TestTopicsAreKnownAtOnce(t *testing.T) {
	t.Parallel()
	for range 10 {
		c, err := zktest.NewCluster(t.Context(), zktest.InMemory(), zktest.Topic("cargo", 2, 2), zktest.SessionTimeout(longSession))
		if err != nil {
			t.Fatal(err)
		}
		mustServe(t, c, "cargo", 2)
		for n := range 5 {
			name := fmt.Sprintf("later-%d", n)
			if err := c.CreateTopic(t.Context(), name, 3, 2); err != nil {
				t.Fatal(err)
			}
			mustServe(t, c, name, 3)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
}

// The first record of a new cluster, and of a new topic, is committed without any
// rest: followers are there already. The time is a bubble's.
func TestFirstRecordIsCommittedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.InMemory(), zktest.Topic("cargo", 2, 2))
		if err := c.CreateTopic(t.Context(), "later", 4, 3); err != nil {
			t.Fatal(err)
		}
		cl, err := kgo.NewClient(kgo.SeedBrokers(c.Bootstrap()...), kgo.Dialer(c.DialKafka), kgo.RecordPartitioner(kgo.ManualPartitioner()))
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		for _, r := range []*kgo.Record{{Topic: "cargo"}, {Topic: "cargo", Partition: 1}, {Topic: "later"}, {Topic: "later", Partition: 3}} {
			begun := time.Now()
			r.Value = []byte("x")
			if err := cl.ProduceSync(t.Context(), r).FirstErr(); err != nil {
				t.Fatal(err)
			}
			if took := time.Since(begun); took > 200*time.Millisecond {
				t.Errorf("%s-%d: committed after %v", r.Topic, r.Partition, took)
			}
		}
	})
}

// nodes are the ids in a broker list, sorted.
func nodes(m *kmsg.MetadataResponse) (ids []int32) {
	for _, b := range m.Brokers {
		ids = append(ids, b.NodeID)
	}
	slices.Sort(ids)
	return ids
}

// The controller is one of the brokers; when that one is killed, another is. The
// address of Controller leads to it all the time.
func TestControllerIsABroker(t *testing.T) { synctest.Test(t, controllerIsABroker) }

func controllerIsABroker(t *testing.T) {
	c := zktest.StartCluster(t, zktest.InMemory(), zktest.Topic("t", 3, 3))
	ctx := t.Context()
	for _, at := range append(c.Bootstrap(), c.Controller()) {
		if m := metadata(t, c, at); !slices.Equal(nodes(m), []int32{1, 2, 3}) || m.ControllerID != 1 {
			t.Errorf("%s tells of the nodes %v, controller %d", at, nodes(m), m.ControllerID)
		}
	}
	epoch := c.ControllerEpoch()
	if err := c.Kill(ctx, 1); err != nil {
		t.Fatal(err)
	}
	if err := c.Await(ctx, func() bool { return c.ControllerEpoch() > epoch }); err != nil {
		t.Fatal(err)
	}
	if _, err := c.AwaitLeader(ctx, "t", 0, 1); err != nil {
		t.Fatal(err)
	}
	synctest.Wait() // if broker 1 did not lead t-0, the controller may not have seen it leave yet
	if err := c.CreateTopic(ctx, "later", 2, 2); err != nil {
		t.Fatal(err)
	}
	if m := metadata(t, c, c.Controller()); !slices.Equal(nodes(m), []int32{2, 3}) || m.ControllerID != 2 && m.ControllerID != 3 {
		t.Errorf("after the kill: nodes %v, controller %d", nodes(m), m.ControllerID)
	}
	for id := kafka.BrokerID(2); id <= 3; id++ { // no broker is left
		check(t, c.Kill(ctx, id))
		check(t, c.Await(ctx, func() bool { p, _ := c.Partition("t", 0); return slices.Equal(p.ISR, []kafka.BrokerID{3}) }))
	}
	if m := metadata(t, c, c.Controller()); m.ControllerID != 1000 || len(m.Topics) != 2 {
		t.Errorf("without brokers: controller %d, %d topics", m.ControllerID, len(m.Topics))
	}
	check(t, c.Await(ctx, func() bool { return c.Leader("t", 0) == kafka.NoLeader }))
	check(t, c.Restart(ctx, 3))
	if m := metadata(t, c, c.Controller()); !slices.Equal(nodes(m), []int32{3}) || m.ControllerID != 3 {
		t.Errorf("after the restart: nodes %v, controller %d", nodes(m), m.ControllerID)
	}
	if err := c.Await(ctx, func() bool { return c.Leader("t", 0) == 3 || c.Leader("t", 1) == 3 || c.Leader("t", 2) == 3 }); err != nil {
		t.Fatal("the last one to come back does not lead: ", err)
	}
}

// The id 1000 stands for the controller in Cut, whichever broker has the role.
func TestCutFromTheController(t *testing.T) {
	c := zktest.StartCluster(t, zktest.Topic("t", 1, 1), zktest.SessionTimeout(longSession))
	ctx := t.Context()
	if err := c.Cut(ctx, 2, 1000); err != nil {
		t.Fatal(err)
	}
	check(t, c.CreateTopic(ctx, "unheard", 1, 1))
	if got := metadata(t, c, c.Bootstrap()[1], "unheard").Topics[0].ErrorCode; kafka.ErrorCode(got) != kafka.UnknownTopicOrPartition {
		t.Errorf("it answers %v", kafka.ErrorCode(got))
	}
	if err := c.Mend(ctx, 2); err != nil {
		t.Fatal(err)
	}
	if err := c.Await(ctx, func() bool { return metadata(t, c, c.Bootstrap()[1], "unheard").Topics[0].ErrorCode == 0 }); err != nil {
		t.Fatal(err)
	}
}

// A crashed broker that is restarted at once waits for its old session to end, and
// so does the caller. Nothing is left behind by it.
func TestRestartAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.InMemory(), zktest.Topic("t", 1, 3))
		ctx := t.Context()
		for range 3 {
			before := c.ZooKeeper.SessionOf("/brokers/ids/3")
			if err := c.Crash(ctx, 3); err != nil {
				t.Fatal(err)
			}
			if err := c.Restart(ctx, 3); err != nil {
				t.Fatal(err)
			}
			if now := c.ZooKeeper.SessionOf("/brokers/ids/3"); now == 0 || now == before {
				t.Errorf("broker 3 is registered by the session 0x%x, before by 0x%x", now, before)
			}
		}
	})
}

// A restart that cannot succeed says so, and another one can.
func TestRestartThatFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.InMemory(), zktest.ManualClock(), zktest.Topic("t", 1, 3))
		ctx := t.Context()
		old := c.ZooKeeper.SessionOf("/brokers/ids/3")
		if err := c.Crash(ctx, 3); err != nil {
			t.Fatal(err)
		}
		if err := c.Restart(ctx, 3); err == nil {
			t.Error("restarted beside its old session, which never ends")
		}
		c.ZooKeeper.Expire(old)
		if err := c.Await(ctx, func() bool { return c.Registered(3) }); err != nil {
			t.Error(err)
		}
		if err := c.Bounce(ctx, 3); err != nil {
			t.Error(err)
		}
	})
}
