package kafka

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// upgrading are the settings of a broker of 3.9 in the middle of an upgrade.
var upgrading = []string{"inter.broker.protocol.version=2.6", "replica.lag.time.max.ms=3000", "zookeeper.session.timeout.ms=18000"}

// Broker 1 is Kafka's in one cluster, and ours in another. Both must do the same.
func TestOlderProtocolVersionAsInKafka(t *testing.T) {
	requireOurs(t)
	testenv.Require(t, testenv.Kafka)
	server := testenv.ZooKeeper(t, testenv.WithTick(2*time.Second)).Addr()
	theirs := testenv.KafkaBroker(t, server+"/kafka", "3.9.1", upgrading...).Addr()
	ours, _ := startUpgrading(t, server+"/ours", 1, "--controller")
	conn := dialZooKeeper(t, server)
	testenv.Eventually(t, "our broker is registered", func() bool { there, _, _ := conn.Exists("/ours/brokers/ids/1"); return there })

	t.Run("requests", func(t *testing.T) { // below 2.7, Kafka's FinalizedFeaturesEpoch is -1 and ours 0; neither lists a feature
		compareRequests(t, theirs, ours, cmpopts.IgnoreFields(kmsg.ApiVersionsResponse{}, "FinalizedFeaturesEpoch"))
	})
	want, got := upgradeFacts(t, server, "/kafka", theirs), upgradeFacts(t, server, "/ours", ours)
	t.Logf("Kafka:\n%s", strings.Join(want, "\n"))
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-Kafka +ours:\n%s", diff)
	}
}

// startUpgrading starts one of our brokers, and returns its address and that of its admin port.
func startUpgrading(t *testing.T, zk string, id int, more ...string) (address, admin string) {
	port := testenv.FreePorts(t, 2)
	address, admin = fmt.Sprintf("127.0.0.1:%d", port), fmt.Sprintf("127.0.0.1:%d", port+1)
	file := testenv.PropertiesFile(t, fmt.Sprintf("broker.id=%d listeners=PLAINTEXT://%s %s", id, address, strings.Join(upgrading, " ")))
	program.Start(t, fmt.Sprintf("our broker %d on %s", id, zk),
		append([]string{"broker", "--profile", "3.9", "--config", file, "--zookeeper", zk, "--admin", admin}, more...)...)
	return address, admin
}

// upgradeFacts puts broker 1, which is the controller, through all that depends on the protocol
// version, and returns what it sees.
func upgradeFacts(t *testing.T, server, chroot, address string) (facts []string) {
	zk, conn := server+chroot, dialZooKeeper(t, server)
	note := func(format string, args ...any) { facts = append(facts, fmt.Sprintf(format, args...)) }
	varying := regexp.MustCompile(`127\.0\.0\.1:\d+|"port":\d+|"timestamp":"\d+"`)
	znode := func(path string) string {
		data, _, _ := conn.Get(chroot + path) // a missing one is a fact too
		var fields map[string]any
		if json.Unmarshal(data, &fields) == nil {
			data, _ = json.Marshal(fields) // in a fixed order
		}
		return varying.ReplaceAllString(string(data), "*")
	}
	noteZnodes := func(paths ...string) {
		for _, path := range paths {
			note("%s: %s", path, znode(path))
		}
	}
	const state = "/brokers/topics/t/partitions/0/state"
	awaitISR := func(isr string) {
		testenv.Eventually(t, "the ISR "+isr+" in "+chroot, func() bool { return strings.Contains(znode(state), `"isr":`+isr) })
	}

	follower, admin := startUpgrading(t, zk, 2)
	awaitBrokers(t, zk, 1, 2)
	awaitMetadata(t, []string{address, follower})
	created := askNode[*kmsg.CreateTopicsResponse](t, address, &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: int32(patience.Milliseconds()),
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: "t", NumPartitions: -1, ReplicationFactor: -1,
			ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2}}}}}}).Topics[0]
	note("CreateTopics: error %d, id %x", created.ErrorCode, created.TopicID)
	roundTrip(t, "t", 10, 10, address)
	awaitISR("[1,2]")
	noteZnodes("/brokers/ids/1", "/feature", "/brokers/topics/t")
	described := askNode[*kmsg.MetadataResponse](t, address, &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new("t")}}}).Topics[0]
	note("Metadata: error %d, id %x", described.ErrorCode, described.TopicID)
	for _, version := range []int16{12, 17} { // some clients ask by id although they were given none
		fetch := kmsg.NewPtrFetchRequest()
		fetch.Version, fetch.Topics = version, []kmsg.FetchRequestTopic{{Topic: "t", Partitions: []kmsg.FetchRequestTopicPartition{kmsg.NewFetchRequestTopicPartition()}}}
		resp := askNode[*kmsg.FetchResponse](t, address, fetch)
		note("Fetch %d: error %d", version, resp.ErrorCode)
		for _, topic := range resp.Topics {
			note("  partition: error %d, high watermark %d", topic.Partitions[0].ErrorCode, topic.Partitions[0].HighWatermark)
		}
	}
	out, err := testenv.Command(patiently(t), program.Path, "wait", "--bootstrap-server", address).CombinedOutput()
	if err != nil || !strings.Contains(string(out), "a minute old") {
		t.Errorf("wait does not recognize the protocol version in %s: %s (%v)", chroot, out, err)
	}

	// Brokers cannot reach a controller without a listener, so the rest works only through ZooKeeper.
	program.Start(t, "controller on "+zk, "run", "--zookeeper", zk, "--broker-id", "1000", "--take-over", "--set", upgrading[0])
	testenv.Eventually(t, "our controller leads "+chroot, func() bool {
		s, ok := program.StatusOf(t, zk)
		return ok && s.ControlledBy(1000)
	})
	init := askNode[*kmsg.InitProducerIDResponse](t, follower, &kmsg.InitProducerIDRequest{Version: 5, ProducerID: -1, ProducerEpoch: -1})
	note("InitProducerId at broker 2: error %d", init.ErrorCode)
	init = askNode[*kmsg.InitProducerIDResponse](t, address, &kmsg.InitProducerIDRequest{Version: 5, ProducerID: -1, ProducerEpoch: -1})
	note("InitProducerId at broker 1: error %d", init.ErrorCode)

	program.Must(t, "fault", "pause", "2", "--admin", admin)
	roundTrip(t, "t", 10, 20, address)
	awaitISR("[1]")
	testenv.Eventually(t, "an announcement in "+chroot, func() bool {
		_, stat, err := conn.Get(chroot + "/isr_change_notification")
		return err == nil && stat.Cversion > 0
	})
	program.Must(t, "fault", "resume", "2", "--admin", admin)
	awaitISR("[1,2]")
	noteZnodes(state, "/brokers/topics/t")
	return facts
}
