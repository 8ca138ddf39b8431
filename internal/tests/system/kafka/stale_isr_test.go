package kafka

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	zkclient "github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A leader has one AlterPartition in flight, and queues its other ISR changes, also beyond the deletion of their topic.
// It then sends all changes of one topic name under the topic id of the first. So the old epochs of t-0 arrive under the
// id of the new topic t, if t-1 of that topic has a change too. After NOT_CONTROLLER, the leader would repeat that
// request forever.
func TestISRChangeOutlivesItsTopicOnKafka391(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	p := startProxiedPair(t)
	other, t0, t1 := kafka.TopicPartition{Topic: "other"}, kafka.TopicPartition{Topic: "t"}, kafka.TopicPartition{Topic: "t", Partition: 1}
	p.create("other", "1:2")
	p.create("t", "1:2")
	p.shrinkAndExpand(t0) // raises its partition epoch
	p.awaitISR(other, 1, 2)

	p.toController.HoldAt(testenv.Up, "")
	p.signalFollower(syscall.SIGSTOP)
	p.proposeShrink(other)
	testenv.Eventually(t, "the first request is held", func() bool { return p.toController.Holds(testenv.Up) })
	p.proposeShrink(t0)
	p.signalFollower(syscall.SIGCONT)

	program.Must(t, "topics", "delete", "t", "--zookeeper", p.zk, "--yes")
	testenv.Eventually(t, "t is deleted", func() bool {
		marked, _, err := p.conn.Exists(zkpaths.DeleteTopicPath("t"))
		return err == nil && !marked
	})
	p.create("t", "1:2,1:2")
	p.signalFollower(syscall.SIGSTOP)
	p.proposeShrink(t1)
	p.toController.Release()
	p.awaitISR(other, 1)
	p.awaitISR(t1, 1)

	p.signalFollower(syscall.SIGCONT)
	p.awaitISR(other, 1, 2)
	p.awaitISR(t1, 1, 2)
	p.shrinkAndExpand(t0)

	staleRow := regexp.MustCompile(`"Partition":0,"LeaderEpoch":0,"ISR":\[1\],"Recovery":0,"ZKVersion":[1-9]`)
	log, err := os.ReadFile(p.eventLog)
	noError(t, err)
	hasBoth := func(event string) bool {
		return staleRow.MatchString(event) && strings.Contains(event, zkpaths.PartitionStatePath(t1))
	}
	if !slices.ContainsFunc(strings.Split(string(log), "\n"), hasBoth) {
		t.Error("the old change of t-0 did not come with that of the new t-1, so the test has shown nothing")
	}
}

// proxiedPair is two brokers of Kafka 3.9 that reach "run" through a proxy. Broker 1 leads all partitions.
type proxiedPair struct {
	*testing.T
	zk, eventLog     string
	conn             *zkclient.Conn
	toController     *testenv.Proxy
	leader, follower *kafkaBroker
}

func startProxiedPair(t *testing.T) *proxiedPair {
	p := &proxiedPair{T: t, zk: testenv.ZooKeeper(t, testenv.WithTick(2*time.Second)).Addr()} // sessions must outlast the pauses
	p.eventLog = filepath.Join(t.TempDir(), "events.jsonl")
	listener := fmt.Sprint("127.0.0.1:", testenv.FreePort(t))
	p.conn, p.toController = dialZooKeeper(t, p.zk), testenv.NewProxy(t, listener)
	// The guard would pass over broker 1 in the first election, if that has not listed its folders yet.
	controller := program.Start(t, "controller", "run", "--zookeeper", p.zk, "--broker-id", "1000", "--event-log", p.eventLog, "--guard-lost-disks=false",
		"--listener", "PLAINTEXT://"+listener, "--advertised-listener", "PLAINTEXT://"+p.toController.Addr())
	controller.AwaitMatch(`(elected controller)`)
	brokers, _ := startKafkas(t, "3.9.1", p.zk, 2, map[string]string{"replica.lag.time.max.ms": "3000", "auto.create.topics.enable": "false"})
	awaitController(t, brokers, 1000, 3)
	p.leader, p.follower = brokers[0], brokers[1]
	return p
}

func (p *proxiedPair) create(topic, assignment string) {
	p.Helper()
	program.Must(p.T, "topics", "create", "--zookeeper", p.zk, "--topic", topic, "--replica-assignment", assignment)
	p.write(kafka.TopicPartition{Topic: topic}, kgo.AllISRAcks())
}

func (p *proxiedPair) write(tp kafka.TopicPartition, acks kgo.Acks) {
	p.Helper()
	client := clientWith(p.T, p.leader.addr, kgo.RequiredAcks(acks), kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(-1),
		kgo.RecordPartitioner(kgo.ManualPartitioner()))
	noError(p.T, client.ProduceSync(patiently(p.T), &kgo.Record{Topic: tp.Topic, Partition: tp.Partition}).FirstErr())
}

func (p *proxiedPair) signalFollower(s syscall.Signal) {
	noError(p.T, p.follower.Cmd.Process.Signal(s))
}

// proposeShrink writes a record that the paused follower lacks, and waits until the leader wants to remove it.
func (p *proxiedPair) proposeShrink(tp kafka.TopicPartition) {
	p.Helper()
	proposals := func() int { return strings.Count(p.leader.Output(), fmt.Sprintf("%v broker=1] Shrinking ISR", tp)) }
	before := proposals()
	p.write(tp, kgo.LeaderAck())
	testenv.Eventually(p.T, fmt.Sprint("the leader shrinks the ISR of ", tp), func() bool { return proposals() > before })
}

func (p *proxiedPair) shrinkAndExpand(tp kafka.TopicPartition) {
	p.Helper()
	p.signalFollower(syscall.SIGSTOP)
	p.proposeShrink(tp)
	p.awaitISR(tp, 1)
	p.signalFollower(syscall.SIGCONT)
	p.awaitISR(tp, 1, 2)
}

func (p *proxiedPair) awaitISR(tp kafka.TopicPartition, want ...kafka.BrokerID) {
	p.Helper()
	testenv.Eventually(p.T, fmt.Sprint("the ISR of ", tp, " is ", want), func() bool {
		data, _, err := p.conn.Get(zkpaths.PartitionStatePath(tp))
		noError(p.T, err)
		state, err := zkpaths.DecodePartitionState(tp, data, 0)
		noError(p.T, err)
		return slices.Equal(slices.Sorted(slices.Values(state.ISR)), want)
	})
}
