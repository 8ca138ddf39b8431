package docker

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/moby/moby/api/types/container"
	dnet "github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	tcexec "github.com/testcontainers/testcontainers-go/exec"
	"github.com/testcontainers/testcontainers-go/network"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// nodes are Apache ZooKeeper, controllers and brokers, each in a container. Tests use them from
// outside, through other projects' clients of ZooKeeper and Kafka.
type nodes struct {
	zk         *zk.Conn
	containers map[int]*testcontainers.DockerContainer // by the id of a broker or controller
	addrs      map[int]string
}

var controllerIDs = []int{1000, 1001}

// startNodes starts two controllers, and brokers that write their ISRs to ZooKeeper. brokers has
// the variables of each, by id.
func startNodes(t *testing.T, brokers map[int]map[string]string) *nodes {
	t.Helper()
	image := buildImage(t)
	nw, err := network.New(t.Context())
	check(t, err)
	t.Cleanup(func() { _ = nw.Remove(context.Background()) }) // the test's context is over by then
	server := startZooKeeper(t, nil, network.WithNetwork([]string{"zookeeper"}, nw))
	server.awaitServing(t)
	n := &nodes{containers: map[int]*testcontainers.DockerContainer{}, addrs: map[int]string{}}
	n.zk, _, err = zk.Connect([]string{server.addr}, 10*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
	check(t, err)
	t.Cleanup(n.zk.Close)

	for _, id := range controllerIDs {
		n.add(t, image, nw, id, nil, "run")
	}
	for id, env := range brokers {
		n.add(t, image, nw, id, env, "broker", "--profile", "3.9")
	}
	for id := range brokers {
		n.awaitZnode(t, fmt.Sprint("/brokers/ids/", id), true)
	}
	return n
}

// add starts a node. Its port is fixed, because it must be advertised.
func (n *nodes) add(t *testing.T, image string, nw *testcontainers.DockerNetwork, id int, env map[string]string, command ...string) {
	t.Helper()
	port := testenv.FreePort(t)
	host := fmt.Sprint("node", id)
	n.addrs[id] = fmt.Sprintf("127.0.0.1:%d", port)
	all := map[string]string{
		"ZKC_BROKER_ID": strconv.Itoa(id), "ZKC_ZOOKEEPER": "zookeeper:2181", "ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS": "6000",
		"ZKC_INTER_BROKER_PROTOCOL_VERSION": "2.6", "ZKC_AUTO_LEADER_REBALANCE_ENABLE": "false", "ZKC_ADMIN": "127.0.0.1:9097",
		"ZKC_LISTENER_SECURITY_PROTOCOL_MAP": "PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT", "ZKC_INTER_BROKER_LISTENER_NAME": "PLAINTEXT",
		"ZKC_LISTENERS": "PLAINTEXT://:9092,HOST://:19092", "ZKC_ADVERTISED_LISTENERS": "PLAINTEXT://" + host + ":9092,HOST://" + n.addrs[id],
	}
	maps.Copy(all, env)
	c, err := testcontainers.Run(t.Context(), image, testcontainers.WithCmd(command...), testcontainers.WithEnv(all),
		network.WithNetwork([]string{host}, nw), testcontainers.WithExposedPorts("19092/tcp"),
		testcontainers.WithHostConfigModifier(func(h *container.HostConfig) {
			h.PortBindings = dnet.PortMap{dnet.MustParsePort("19092/tcp"): {{HostIP: netip.MustParseAddr("127.0.0.1"), HostPort: strconv.Itoa(port)}}}
		}))
	testcontainers.CleanupContainer(t, c)
	check(t, err)
	n.containers[id] = c
	t.Cleanup(func() {
		if t.Failed() {
			lines := strings.Split(n.log(t, id), "\n")
			t.Logf("the last lines of node %d:\n%s", id, strings.Join(lines[max(0, len(lines)-20):], "\n"))
		}
	})
}

func (n *nodes) log(t *testing.T, id int) string {
	t.Helper()
	logs, err := n.containers[id].Logs(context.Background())
	check(t, err)
	defer logs.Close()
	text, err := io.ReadAll(logs)
	check(t, err)
	return string(text)
}

func (n *nodes) kill(t *testing.T, id int) {
	t.Helper()
	_, err := dockerClient(t).ContainerKill(t.Context(), n.containers[id].GetContainerID(), client.ContainerKillOptions{Signal: "KILL"})
	check(t, err)
}

// start starts a node's container unless it runs. It also works in a cleanup.
func (n *nodes) start(t *testing.T, id int) {
	t.Helper()
	check(t, n.containers[id].Start(context.Background()))
}

// fault runs the fault command in a broker's container. It also works in a cleanup.
func (n *nodes) fault(t *testing.T, op string, id int) {
	t.Helper()
	code, output, err := n.containers[id].Exec(context.Background(), []string{"/zkcontroller", "fault", op, strconv.Itoa(id)}, tcexec.Multiplexed())
	check(t, err)
	if text, _ := io.ReadAll(output); code != 0 {
		t.Fatalf("fault %s %d: exit code %d\n%s", op, id, code, text)
	}
}

func (n *nodes) create(t *testing.T, path, payload string) {
	t.Helper()
	_, err := n.zk.Create(path, []byte(payload), 0, zk.WorldACL(zk.PermAll))
	check(t, err)
}

// read decodes a znode into v. It returns nil if the znode cannot be read.
func (n *nodes) read(t *testing.T, path string, v any) *zk.Stat {
	t.Helper()
	payload, stat, err := n.zk.Get(path)
	if err != nil {
		return nil
	}
	check(t, json.Unmarshal(payload, v))
	return stat
}

func (n *nodes) awaitZnode(t *testing.T, path string, want bool) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("%s exists: %v", path, want), func() bool {
		exists, _, err := n.zk.Exists(path)
		return err == nil && exists == want
	})
}

// awaitController waits for a controller other than old, and returns its id.
func (n *nodes) awaitController(t *testing.T, old int) int {
	t.Helper()
	var elected struct{ BrokerID int }
	testenv.Eventually(t, "a controller is elected", func() bool { return n.read(t, "/controller", &elected) != nil && elected.BrokerID != old })
	return elected.BrokerID
}

// partitionState is the payload of a partition's state znode.
type partitionState struct {
	Leader          int32
	ISR             []int32
	LeaderEpoch     int `json:"leader_epoch"`
	ControllerEpoch int `json:"controller_epoch"`
}

func statePath(topic string, partition int) string {
	return fmt.Sprintf("/brokers/topics/%s/partitions/%d/state", topic, partition)
}

func sameBrokers(a, b []int32) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// awaitState waits until ZooKeeper has this leader and ISR for a partition.
func (n *nodes) awaitState(t *testing.T, topic string, partition int, leader int32, isr ...int32) (s partitionState) {
	t.Helper()
	testenv.Eventually(t, fmt.Sprintf("the znode of %s-%d has leader %d and ISR %v", topic, partition, leader, isr), func() bool {
		return n.read(t, statePath(topic, partition), &s) != nil && s.Leader == leader && sameBrokers(s.ISR, isr)
	})
	return s
}

// metadata returns a function that lists a topic's partitions as one broker knows them, which is
// as the controller has told it. ok is false if the broker does not answer.
func (n *nodes) metadata(t *testing.T, broker int, topic string) func() (_ map[int]kmsg.MetadataResponseTopicPartition, ok bool) {
	t.Helper()
	seed := newClient(t, n.addrs[broker]).SeedBrokers()[0]
	return func() (map[int]kmsg.MetadataResponseTopicPartition, bool) {
		answer, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), seed)
		if err != nil {
			return nil, false
		}
		partitions := map[int]kmsg.MetadataResponseTopicPartition{}
		for _, known := range answer.Topics {
			for _, p := range known.Partitions {
				if *known.Topic == topic {
					partitions[int(p.Partition)] = p
				}
			}
		}
		return partitions, true
	}
}

// awaitTold waits until a broker gives clients this leader and ISR for a partition.
func (n *nodes) awaitTold(t *testing.T, broker int, topic string, partition int, leader int32, isr ...int32) {
	t.Helper()
	known := n.metadata(t, broker, topic)
	testenv.Eventually(t, fmt.Sprintf("broker %d knows leader %d and ISR %v of %s-%d", broker, leader, isr, topic, partition), func() bool {
		partitions, _ := known()
		return partitions[partition].Leader == leader && sameBrokers(partitions[partition].ISR, isr)
	})
}

// createTopic writes a topic's znode, and waits until each partition's first replica knows that it leads.
func (n *nodes) createTopic(t *testing.T, topic string, replicas ...[]int32) {
	t.Helper()
	partitions := map[int][]int32{}
	for i, r := range replicas {
		partitions[i] = r
	}
	payload, err := json.Marshal(map[string]any{"version": 1, "partitions": partitions})
	check(t, err)
	n.create(t, "/brokers/topics/"+topic, string(payload))
	for i, r := range replicas {
		n.awaitTold(t, int(r[0]), topic, i, r[0], r...)
	}
}
