package kafka

import (
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// startKafkas starts the brokers 1 to n, with sessions that outlast a busy machine, and waits until one of them
// is the controller and all serve.
func startKafkas(t *testing.T, release, zk string, n int, props map[string]string) (brokers []*kafkaBroker, admin *kadm.Client) {
	t.Helper()
	props["zookeeper.session.timeout.ms"] = "40000"
	var seeds []string
	for id := 1; id <= n; id++ {
		brokers = append(brokers, startKafka(t, release, zk, id, props))
		seeds = append(seeds, brokers[id-1].addr)
	}
	for _, b := range brokers {
		b.AwaitMatch(`(started) \(kafka.server.KafkaServer\)`)
	}
	return brokers, kadm.NewClient(kafkaClient(t, seeds...))
}

// awaitController waits until every broker names the controller, and lists that many nodes.
func awaitController(t *testing.T, brokers []*kafkaBroker, id int32, nodes int) {
	t.Helper()
	for _, b := range brokers {
		broker := kafkaClient(t, b.addr).SeedBrokers()[0] // the client would answer from its cache
		testenv.Eventually(t, "clients see the controller", func() bool {
			m, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), broker)
			return err == nil && m.ControllerID == id && len(m.Brokers) == nodes
		})
	}
}

// The README's command takes the role from Kafka's controller and keeps the brokers' settings.
func TestRunKeepsTheSettingsOfKafka391(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	zk := testenv.ZooKeeper(t).Addr() + "/kafka"
	brokers, admin := startKafkas(t, "3.9.1", zk, 3, map[string]string{"delete.topic.enable": "false", "default.replication.factor": "3"})

	hidden := program.Start(t, "hidden controller", "run", "--zookeeper", zk, "--broker-id", "1001", "--take-over")
	hidden.AwaitMatch(`(staying on standby), because the brokers send ISR changes`)

	c := program.RunController(t, zk, 1000, "--take-over")
	awaitController(t, brokers, 1000, 4)
	c.AwaitMatch(`(adopting) delete.topic.enable=false`)
	if _, err := admin.CreateTopic(t.Context(), -1, -1, nil, "orders"); err != nil {
		t.Fatalf("create: %v", err)
	}
	testenv.Eventually(t, "the topic has three replicas in sync", func() bool {
		topics, err := admin.ListTopics(t.Context(), "orders")
		return err == nil && len(topics["orders"].Partitions[0].ISR) == 3
	})
	if _, err := admin.DeleteTopic(t.Context(), "orders"); !errors.Is(err, kerr.TopicDeletionDisabled) {
		t.Errorf("delete: %v", err)
	}

	c.Stop(5 * time.Second)
	testenv.Eventually(t, "a broker has the role again", func() bool {
		s, ok := program.StatusOf(t, zk)
		return ok && s.Controller != nil && s.Controller.ID <= 3 && s.Topics == 1
	})
	if hidden.Printed("elected controller") {
		t.Error("the controller without a listener was elected")
	}
}

// Brokers of 2.8 find the controller below /brokers/ids. So does kafka-topics, which gives it replicas.
func TestKafka282ShutsDownCleanly(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	zk := testenv.ZooKeeper(t).Addr()
	brokers, admin := startKafkas(t, "2.8.2", zk, 2, map[string]string{})

	unregistered := program.RunController(t, zk, 1001)
	unregistered.AwaitMatch(`(give --register)`)
	unregistered.Stop(5 * time.Second)

	c := program.RunController(t, zk, 1000, "--take-over", "--register")
	awaitController(t, brokers, 1000, 3)
	c.AwaitMatch(`(adopting) inter.broker.protocol.version=2.8-IV1`)
	topics := testenv.Command(t.Context(), "java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-cp", testenv.KafkaJars(t, "2.8.2")+"/*", "kafka.admin.TopicCommand",
		"--zookeeper", zk, "--create", "--topic", "t", "--partitions", "6", "--replication-factor", "2")
	if out, err := topics.CombinedOutput(); err != nil {
		t.Fatalf("kafka-topics: %v\n%s", err, out)
	}
	c.AwaitMatch(`(moving new replicas off this controller)`)
	testenv.Eventually(t, "all replicas are on brokers and in sync", func() bool {
		all, err := admin.ListTopics(t.Context(), "t")
		return err == nil && len(all["t"].Partitions) == 6 && !slices.ContainsFunc(all["t"].Partitions.Sorted(), func(p kadm.PartitionDetail) bool {
			return len(p.Replicas) != 2 || len(p.ISR) != 2 || slices.Contains(p.Replicas, 1000)
		})
	})

	brokers[0].leaveKafka(t)
	if !brokers[0].Printed("Controlled shutdown succeeded") {
		t.Errorf("broker 1 had no controlled shutdown:\n%s", brokers[0].Output())
	}
	testenv.Eventually(t, "broker 2 leads everything", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(2) && len(s.Leaderless) == 0 })

	c.Stop(5 * time.Second)
	awaitController(t, brokers[1:], 2, 1)
}
