package kafka

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// kafkaBroker is one of Kafka's own brokers.
type kafkaBroker struct {
	*testenv.Process
	id      int
	addr    string
	argv    []string
	earlier []*testenv.Process // its processes before this one
}

// startKafka starts a broker of a release whose jars are there. Its own
// candidacy is lost as long as our controller was elected first.
func startKafka(t *testing.T, release, zk string, id int, more map[string]string) *kafkaBroker {
	t.Helper()
	jars := testenv.KafkaJars(t, release)
	port := testenv.FreePort(t)
	dir := folder(t)
	b := &kafkaBroker{id: id, addr: fmt.Sprintf("127.0.0.1:%d", port)}
	props := map[string]string{
		"broker.id": strconv.Itoa(id), "listeners": "PLAINTEXT://" + b.addr, "zookeeper.connect": zk, "log.dirs": filepath.Join(dir, "logs"),
		"zookeeper.session.timeout.ms": "9000", "offsets.topic.num.partitions": "4", "offsets.topic.replication.factor": "1",
		"log.cleaner.dedupe.buffer.size": "2097152", "group.initial.rebalance.delay.ms": "0", "controlled.shutdown.retry.backoff.ms": "500",
	}
	for k, v := range more {
		props[k] = v
	}
	var text strings.Builder
	for k, v := range props {
		fmt.Fprintf(&text, "%s=%s\n", k, v)
	}
	config, log4j := filepath.Join(dir, "server.properties"), filepath.Join(dir, "log4j.properties")
	for file, content := range map[string]string{config: text.String(), log4j: "log4j.rootLogger=WARN, stderr\n" +
		"log4j.logger.kafka.server=INFO\nlog4j.logger.kafka.cluster=INFO\n" +
		"log4j.appender.stderr=org.apache.log4j.ConsoleAppender\nlog4j.appender.stderr.target=System.err\n" +
		"log4j.appender.stderr.layout=org.apache.log4j.PatternLayout\nlog4j.appender.stderr.layout.ConversionPattern=[%d] %p %m (%c)%n\n"} {
		if err := os.WriteFile(file, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b.argv = []string{"java", "-Xms64m", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", jars + "/*",
		"-Dlog4j.configuration=file:" + log4j, "kafka.Kafka", config}
	b.Process = start(t, fmt.Sprintf("kafka %s broker %d", release, id), b.argv...)
	t.Logf("real: Kafka %s broker %d", release, id)
	return b
}

// again starts the broker anew, with its logs.
func (b *kafkaBroker) again(t *testing.T) {
	b.earlier = append(b.earlier, b.Process)
	b.Process = start(t, b.Name, b.argv...)
}

func kafkaClient(t *testing.T, seeds ...string) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RetryTimeout(patience), kgo.MetadataMinAge(100*time.Millisecond),
		// A broker on a busy machine may learn of a new topic a second after its leader was elected.
		kgo.RecordDeliveryTimeout(patience), kgo.UnknownTopicRetries(-1), kgo.RequiredAcks(kgo.AllISRAcks()), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// roundTrip produces n records and reads the topic from its beginning until it has want of them.
func roundTrip(t *testing.T, topic string, n, want int, seeds ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := kafkaClient(t, seeds...)
	var records []*kgo.Record
	for i := range n {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(strconv.Itoa(i))})
	}
	if err := c.ProduceSync(ctx, records...).FirstErr(); err != nil {
		t.Fatalf("produce to %s: %v", topic, err)
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	got := 0
	for got < want {
		fetched := reader.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			t.Fatalf("read %d of %d records of %s: %v", got, want, topic, err)
		}
		got += fetched.NumRecords()
	}
	if got != want {
		t.Errorf("%d records of %s, want %d", got, topic, want)
	}
}

// Brokers of 3.9.1 under our visible controller: create, produce, consume, a
// leader killed, back again, moved away, shut down cleanly, deleted.
func TestKafka391(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	z := testenv.ZooKeeper(t)
	zk := z.Addr() + "/kafka"
	c := program.StartController(t, zk, 1000)
	testenv.Eventually(t, "controller elected", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.ControlledBy(1000) })
	brokers := []*kafkaBroker{startKafka(t, "3.9.1", zk, 1, nil), startKafka(t, "3.9.1", zk, 2, nil), startKafka(t, "3.9.1", zk, 3, nil)}
	seeds := []string{brokers[0].addr, brokers[1].addr, brokers[2].addr}
	testenv.Eventually(t, "brokers registered", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2, 3) })
	admin := kadm.NewClient(kafkaClient(t, seeds...))
	testenv.Eventually(t, "clients see the controller", func() bool {
		m, err := admin.BrokerMetadata(t.Context())
		return err == nil && m.Controller == 1000
	})
	if _, err := admin.CreateTopic(t.Context(), 4, 2, nil, "orders"); err != nil {
		t.Fatalf("create: %v", err)
	}
	testenv.Eventually(t, "4 partitions led", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Partitions == 4 && s.Healthy() })
	roundTrip(t, "orders", 100, 100, seeds...)

	brokers[0].Kill()
	testenv.Eventually(t, "broker 1 is gone", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(2, 3) && len(s.Leaderless) == 0 })
	roundTrip(t, "orders", 100, 200, seeds[1:]...)
	brokers[0].again(t)
	testenv.Eventually(t, "broker 1 is back and in sync", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2, 3) && s.Healthy() })

	plan := filepath.Join(t.TempDir(), "plan.json")
	moves := `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,3]},{"topic":"orders","partition":1,"replicas":[3,2]},` +
		`{"topic":"orders","partition":2,"replicas":[2,3]},{"topic":"orders","partition":3,"replicas":[3,2]}]}`
	if err := os.WriteFile(plan, []byte(moves), 0o600); err != nil {
		t.Fatal(err)
	}
	program.Must(t, "reassign", "execute", "--bootstrap-server", seeds[1], "--reassignment-json-file", plan)
	testenv.Eventually(t, "moves complete", func() bool {
		_, code := program.Run(t, "reassign", "verify", "--zookeeper", zk, "--reassignment-json-file", plan)
		return code == 0
	})
	roundTrip(t, "orders", 100, 300, seeds[1:]...)

	brokers[1].leaveKafka(t)
	testenv.Eventually(t, "broker 2 left cleanly", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 3) && len(s.Leaderless) == 0 })
	if !brokers[1].Printed("Controlled shutdown request returned successfully") {
		t.Error("broker 2 did not get leave from the controller")
	}
	brokers[1].again(t)
	testenv.Eventually(t, "broker 2 is back and in sync", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2, 3) && s.Healthy() })
	if _, err := admin.DeleteTopic(t.Context(), "orders"); err != nil {
		t.Fatalf("delete: %v", err)
	}
	testenv.Eventually(t, "the topic is gone", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Topics == 0 && len(s.Deletions) == 0 })
	c.Stop(5 * time.Second)
}

// leaveKafka asks a broker of Kafka to stop and waits for it; a JVM ends with 143.
func (b *kafkaBroker) leaveKafka(t *testing.T) {
	t.Helper()
	if err := b.Cmd.Process.Signal(os.Interrupt); err != nil {
		t.Fatalf("%s had ended: %v", b.Name, err)
	}
	select {
	case <-b.Exited:
	case <-time.After(patience):
		t.Fatalf("%s does not stop", b.Name)
	}
}

// Brokers of 2.4.1 under a hidden controller: everything goes by znodes.
func TestKafka241(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	z := testenv.ZooKeeper(t)
	zk := z.Addr()
	c := program.Start(t, "controller 1000", "run", "--zookeeper", zk, "--broker-id", "1000", "--inter-broker-protocol-version", "2.4")
	testenv.Eventually(t, "controller elected", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.ControlledBy(1000) })
	brokers := []*kafkaBroker{startKafka(t, "2.4.1", zk, 1, nil), startKafka(t, "2.4.1", zk, 2, nil)}
	testenv.Eventually(t, "brokers registered", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2) })
	program.Must(t, "topics", "create", "--zookeeper", zk, "--topic", "t", "--replica-assignment", "1:2,2:1", "--inter-broker-protocol-version", "2.4")
	testenv.Eventually(t, "2 partitions led", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Partitions == 2 && s.Healthy() })
	roundTrip(t, "t", 50, 50, brokers[0].addr, brokers[1].addr)
	brokers[1].Kill()
	testenv.Eventually(t, "broker 2 is gone", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1) && len(s.Leaderless) == 0 })
	roundTrip(t, "t", 50, 100, brokers[0].addr)
	brokers[1].again(t)
	testenv.Eventually(t, "broker 2 is back and in sync", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Has(1, 2) && s.Healthy() })
	program.Must(t, "elect", "preferred", "--zookeeper", zk, "--all-topic-partitions")
	testenv.Eventually(t, "preferred leaders lead", func() bool {
		return strings.Contains(program.Must(t, "status", "--zookeeper", zk), "not led by preferred  0")
	})
	program.Must(t, "topics", "delete", "--zookeeper", zk, "--topic", "t")
	testenv.Eventually(t, "the topic is gone", func() bool { s, ok := program.StatusOf(t, zk); return ok && s.Topics == 0 && len(s.Deletions) == 0 })
	c.Stop(5 * time.Second)
}
