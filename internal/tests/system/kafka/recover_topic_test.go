package kafka

import (
	"path/filepath"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// A topic comes back under Kafka's own controller with every record, although the snapshot's leader is behind.
func TestRecoverTopic(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	p := &patient{t: t, zk: testenv.ZooKeeper(t).Addr()}
	settings := map[string]string{"auto.leader.rebalance.enable": "false", "auto.create.topics.enable": "false"}
	one, two, three := startKafka(t, "3.9.1", p.zk, 1, settings), startKafka(t, "3.9.1", p.zk, 2, settings), startKafka(t, "3.9.1", p.zk, 3, settings)
	awaitBrokers(t, p.zk, 1, 2, 3)
	awaitMetadata(t, []string{one.addr, two.addr, three.addr})
	createOn(t.Context(), t, kafkaClient(t, three.addr), "orders", nil, []int32{1, 2, 3}, []int32{3, 2, 1})
	awaitHealthy(t, p.zk, 2)
	roundTrip(t, "orders", 10, 10, three.addr)
	old := filepath.Join(t.TempDir(), "old.jsonl")
	p.run("snapshot", "save", old)
	restore := []string{"recover", "topic", "orders", "--from", old, "--timeout", patience.String()}

	// Broker 1 misses ten records, and comes back while the znodes and the settings are gone.
	one.leaveKafka(t)
	p.awaitState("orders", `leader 2,`)
	roundTrip(t, "orders", 10, 20, three.addr)
	p.run("zk", "delete", "-R", "/brokers/topics/orders", "--force")
	p.run("zk", "delete", "/config/topics/orders", "--force")
	one.again(t)
	awaitBrokers(t, p.zk, 1, 2, 3)
	awaitMetadata(t, []string{one.addr, two.addr, three.addr})
	p.run(restore...)
	awaitHealthy(t, p.zk, 2)
	roundTrip(t, "orders", 10, 30, three.addr)

	// The same snapshot again, under a controller that never knew the topic, and without the leader.
	p.run("zk", "delete", "-R", "/brokers/topics/orders", "--force")
	p.run("zk", "delete", "/config/topics/orders", "--force")
	p.run("zk", "delete", "/controller")
	two.leaveKafka(t)
	awaitBrokers(t, p.zk, 1, 3)
	p.run(restore...)
	p.awaitState("orders", `leader 1,.* ISR \[\d,\d\]`)

	one.leaveKafka(t)
	p.awaitState("orders", `leader 3,`)
	roundTrip(t, "orders", 10, 40, three.addr)
}
