package cli

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestEndToEnd does the main job from outside: a dev process takes records, a ZooKeeper client
// starts a reassignment by writing its znode, the new leader is killed, and a consumer gets every
// record from a broker that had none at first.
func TestEndToEnd(t *testing.T) {
	dev := testenv.Start(t, "dev", exec.Command(installed(t), "dev", "--brokers", "4"))
	dev.AwaitMatch(`(Ready) in`)
	zooKeeper, admin := dev.AwaitMatch(`ZooKeeper +(\S+)`), dev.AwaitMatch(`Admin +(\S+)`)
	printedBy(t, "topics", "create", "--yes", "--zookeeper", zooKeeper, "--topic", "orders", "--replica-assignment", "1:2")

	conn, _, err := zk.Connect([]string{zooKeeper}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	awaitZnode := func(path string, parts ...string) {
		t.Helper()
		dev.Await(fmt.Sprint(path, " has ", parts), func() bool {
			data, _, err := conn.Get(path)
			return err == nil && !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(string(data), part) })
		})
	}
	const state = "/brokers/topics/orders/partitions/0/state"
	awaitZnode(state, `"leader":1`)

	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	connect := func(options ...kgo.Opt) *kgo.Client {
		seeds := strings.Split(dev.AwaitMatch(`Brokers +(\S+)`), ",")
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.MetadataMinAge(10*time.Millisecond))...)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		return client
	}
	producer := connect(kgo.DefaultProduceTopic("orders"), kgo.ProducerLinger(0), kgo.UnknownTopicRetries(-1)) // the brokers learn of it after the znode
	var sent []string
	produce := func(when string) {
		t.Helper()
		for i := range 10 {
			value := fmt.Sprint(when, " ", i)
			if err := producer.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
				t.Fatalf("produce %q: %v", value, err)
			}
			sent = append(sent, value)
		}
	}
	produce("at first")

	const plan = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,4]}]}`
	if _, err := conn.Create("/admin/reassign_partitions", []byte(plan), 0, zk.WorldACL(zk.PermAll)); err != nil {
		t.Fatal(err)
	}
	awaitZnode("/brokers/topics/orders", `"0":[3,4]`)
	awaitZnode(state, `"leader":3`)
	dev.Await("the controller deletes the plan", func() bool {
		exists, _, err := conn.Exists("/admin/reassign_partitions")
		return err == nil && !exists
	})
	produce("after the reassignment")

	printedBy(t, "fault", "kill", "3", "--admin", admin)
	awaitZnode(state, `"leader":4`, `"isr":[4]`)
	produce("after the failover")

	var got []string
	for consumer := connect(kgo.ConsumeTopics("orders")); len(got) < len(sent); {
		fetches := consumer.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatalf("after %d records: %v", len(got), err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got = append(got, string(r.Value)) })
	}
	if !slices.Equal(got, sent) {
		t.Errorf("read %q, want %q", got, sent)
	}
	dev.Stop(testenv.Patience)
}
