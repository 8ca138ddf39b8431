package testenv

import (
	"fmt"
	"slices"
	"testing"
)

// Kafka4 is the release of Kafka that is the reference for the consumer protocol (KIP-848).
const Kafka4 = "4.4.0"

// consumerProtocol has the settings of a fixture, and lets a test choose shorter times than Kafka allows by default.
var consumerProtocol = []string{
	"group.consumer.migration.policy=disabled",
	"group.consumer.assignment.interval.ms=0",
	"group.consumer.heartbeat.interval.ms=100",
	"group.consumer.min.heartbeat.interval.ms=1",
	"group.consumer.session.timeout.ms=10000",
	"group.consumer.min.session.timeout.ms=1",
}

// KRaftBroker starts Kafka4 for one test, as one node that is both broker and controller. Its
// consumer groups are configured like a fixture's. props are as for KafkaBroker.
func KRaftBroker(t testing.TB, props ...string) *KafkaServer {
	t.Helper()
	return kafkaFor(t, Kafka4, func(dir string) (*KafkaServer, error) { return startKRaft(FreePort(t), FreePort(t), dir, props) })
}

func startKRaft(port, quorumPort int, dir string, props []string) (*KafkaServer, error) {
	node := []string{
		"process.roles=broker,controller",
		"node.id=1",
		"controller.listener.names=CONTROLLER",
		fmt.Sprintf("controller.quorum.voters=1@127.0.0.1:%d", quorumPort),
		fmt.Sprintf("listeners=PLAINTEXT://127.0.0.1:{port},CONTROLLER://127.0.0.1:%d", quorumPort),
	}
	k, err := newKafka(port, dir, "", Kafka4, slices.Concat(node, consumerProtocol, props))
	if err != nil {
		return nil, err
	}
	format := k.java("kafka.tools.StorageTool", "format", "--cluster-id=dGVzdGVudi1rcmFmdC0wMQ", "--config", k.properties())
	if out, err := format.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("format the storage of Kafka %s: %w: %s", Kafka4, err, out)
	}
	return k, k.Start()
}
