package kafka

import (
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// consumerCluster serves the consumer protocol (KIP-848).
type consumerCluster struct {
	bootstrap string
	kill      func(broker string)
	restart   func() // of the whole cluster, with its data
}

// startConsumerCluster starts a fixture on disk, or with -brokers.of=kafka one node of Kafka 4.
func startConsumerCluster(t *testing.T) consumerCluster {
	t.Helper()
	requireOurs(t)
	testenv.KafkaJars(t, testenv.Kafka4)
	const session = "group.consumer.session.timeout.ms=120000" // no member expires on a busy machine
	if *brokersOf == "kafka" {
		k := testenv.KRaftBroker(t, session, "group.consumer.max.session.timeout.ms=120000")
		restart := func() {
			k.Kill()
			if err := k.Start(); err != nil {
				t.Fatal(err)
			}
		}
		return consumerCluster{k.Addr(), func(string) { restart() }, restart}
	}
	args := []string{"dev", "--fixture", "--data-dir", folder(t), "--port-base", strconv.Itoa(testenv.FreePorts(t, 4)),
		"--set", "group.coordinator.rebalance.protocols=classic,consumer", "--set", session, "--set", "default.replication.factor=3"}
	var dev *testenv.Process
	var admin string
	startDev := func() {
		dev, _ = startWithInput(t, "dev", program.Path, args...)
		admin = dev.AwaitMatch(`"admin":"(.*?)"`)
	}
	startDev()
	return consumerCluster{
		bootstrap: dev.AwaitMatch(`"bootstrap_servers":"(.*?)"`),
		kill:      func(broker string) { program.Must(t, "fault", "kill", broker, "--admin", admin) },
		restart: func() {
			dev.Kill()
			startDev()
		},
	}
}

// startWithInput starts a program whose standard input stays open, and returns a function that sends it a line.
func startWithInput(t *testing.T, name, path string, args ...string) (p *testenv.Process, enter func()) {
	t.Helper()
	cmd := exec.Command(path, args...)
	stdin, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	return testenv.Start(t, name, cmd), func() {
		if _, err := fmt.Fprintln(stdin); err != nil {
			t.Fatal(err)
		}
	}
}

// Kafka 4's consumer goes through testdata/clients/ConsumerProtocol.java.
func TestConsumerProtocolJava(t *testing.T) {
	c := startConsumerCluster(t)
	argv := append(javaCommand(t, testenv.Kafka4), "testdata/clients/ConsumerProtocol.java", c.bootstrap)
	java, enter := startWithInput(t, "the Java program", argv[0], argv[1:]...)

	c.kill(java.AwaitMatch(`waiting for kill of broker (\d+)\n`))
	enter()
	java.AwaitMatch(`waiting for (restart)`)
	c.restart()
	enter()
	for _, step := range []string{"restart", "classic", "static", "pattern", "refusals", "transactions"} {
		java.AwaitMatch("ok (" + step + ")")
	}
	t.Logf("real: consumer of Kafka %s\n%s", testenv.Kafka4, java.Output())
}

// Kafka 4's kafka-consumer-groups shows and changes a group, first with a member and then without.
func TestConsumerProtocolTool(t *testing.T) {
	c := startConsumerCluster(t)
	k := (&tools{testenv.StartToolsOf(t, testenv.Kafka4), c.bootstrap}).on(t)
	of := func(args ...string) []string { return append(args, "--group", "readers") }
	member := readingMember(t, c.bootstrap)

	k.want([]string{`readers\s+Consumer\s+Stable`}, groupTool, "--list", "--type", "consumer", "--state", "stable")
	k.want([]string{`\AGROUP\s+TYPE\s*\z`}, groupTool, "--list", "--type", "classic")
	k.want([]string{`\AGROUP\s+STATE\s*\z`}, groupTool, "--list", "--state", "empty,assigning,reconciling")
	k.want([]string{`readers\s+\S+\s+/127.0.0.1\s+reader\s+2\s+2\s+tools:0,1\s+2\s+tools:0,1`}, groupTool, of("--describe", "--members", "--verbose")...)
	k.want([]string{`readers\s+tools\s+0\s+1\s+1\s+0\s+\S+\s+/127.0.0.1\s+reader`}, groupTool, of("--describe", "--offsets")...)
	k.want([]string{`readers\s.*uniform\s+Stable\s+2\s+2\s+1`}, groupTool, of("--describe", "--state", "--verbose")...)
	reset := of("--reset-offsets", "--topic", "tools", "--to-earliest", "--execute")
	k.once([]string{`the current state is Stable`}, groupTool, reset...)
	k.once([]string{`actively subscribed`}, groupTool, of("--delete-offsets", "--topic", "tools:0")...)
	k.once([]string{`GroupNotEmptyException`}, groupTool, of("--delete")...)

	member.Close()
	k.want([]string{`readers\s+Consumer\s+Empty`}, groupTool, "--list", "--type", "--state")
	k.once([]string{`readers\s+tools\s+0\s+0`}, groupTool, reset...)
	k.want([]string{`has no active members`, `readers\s+tools\s+0\s+0\s+1\s+1\s`}, groupTool, of("--describe")...)
	k.once([]string{`tools\s+0\s+Successful`}, groupTool, of("--delete-offsets", "--topic", "tools:0")...)
	k.once([]string{`\('readers'\) was successful`}, groupTool, of("--delete")...)
	k.want([]string{`not found|does not exist`}, groupTool, of("--describe")...)
}

// readingMember returns the only member of the group "readers". It has committed the only record of the topic "tools".
func readingMember(t *testing.T, bootstrap string) *kgo.Client {
	t.Helper()
	seeds := strings.Split(bootstrap, ",")
	if _, err := kadm.NewClient(kafkaClient(t, seeds...)).CreateTopic(patiently(t), 2, -1, nil, "tools"); err != nil {
		t.Fatal(err)
	}
	member, err := kgo.NewClient(kgo.SeedBrokers(seeds...), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ClientID("reader"),
		kgo.ConsumerGroup("readers"), kgo.ServerSideBalancer(), kgo.ConsumeTopics("tools"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(member.Close)
	if err := member.ProduceSync(patiently(t), &kgo.Record{Topic: "tools"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	fetches := member.PollFetches(patiently(t))
	if err := errors.Join(fetches.Err(), member.CommitRecords(patiently(t), fetches.Records()...)); err != nil {
		t.Fatal(err)
	}
	return member
}
