package browser

import (
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// tree is a ZooKeeper with a cluster's znodes but no brokers, in which the test acts as the controller.
type tree struct {
	t       testing.TB
	address string
	conn    *zk.Conn
}

func serveTree(t testing.TB, cluster *treetest.Builder) *tree {
	t.Helper()
	findBrowser(t)
	address := treetest.Serve(t, cluster.Tree)
	conn, _, err := zk.Connect([]string{address}, patience, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	return &tree{t, address, conn}
}

// setISR writes the state of a partition. The first of the ISR leads.
func (z *tree) setISR(topic string, partition int32, isr ...kafka.BrokerID) {
	z.t.Helper()
	state := kafka.Leadership{ControllerEpoch: treetest.ControllerEpoch,
		LeaderAndISR: kafka.LeaderAndISR{Leader: isr[0], LeaderEpoch: treetest.LeaderEpoch, ISR: isr}}
	path := zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: topic, Partition: partition})
	if _, err := z.conn.Set(path, zkpaths.EncodePartitionState(state), -1); err != nil {
		z.t.Fatal(err)
	}
}

// replicasOf returns the replicas that treetest.Large gives to its nth partition.
func replicasOf(n, brokers int32) []kafka.BrokerID {
	return []kafka.BrokerID{kafka.BrokerID(n%brokers + 1), kafka.BrokerID((n+1)%brokers + 1), kafka.BrokerID((n+2)%brokers + 1)}
}

func (z *tree) create(path, data string) {
	z.t.Helper()
	if _, err := z.conn.Create(path, []byte(data), 0, zk.WorldACL(zk.PermAll)); err != nil {
		z.t.Fatal(err)
	}
}
