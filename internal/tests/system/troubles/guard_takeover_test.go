package troubles

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// What the guard does by itself after a takeover, or when unclean elections are allowed.

// loseFolder leaves broker 1 as the last member of a new topic's ISR, and starts it without its folder. Broker 2, which
// has the records, stays down.
func (c *cluster) loseFolder(topic string) *producer {
	p := c.leaveLastInSync(topic, false)
	for _, folder := range c.folders(1, topic+"-0") {
		c.must(os.RemoveAll(folder))
	}
	c.start(1)
	return p
}

func (c *cluster) allowUncleanElections(topic string) {
	c.run("topics", "alter", topic, "--set", "unclean.leader.election.enable=true", "--yes")
}

func TestGuardElectsNoEmptyReplicaUncleanly(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b", "c"})
	run := c.takeOver()
	wantRecords := func(p *producer) {
		c.awaitInSync()
		p.restart().check()
	}

	p := c.loseFolder("moved")
	c.start(2)
	c.awaitState("moved", emptyISR)
	c.run("reassign", "execute", c.file(`{"version":1,"partitions":[{"topic":"moved","partition":0,"replicas":[3,2]}]}`), "--yes")
	testenv.Eventually(c, "the new replica has a folder", func() bool { return len(c.folders(3, "moved-0")) > 0 })
	c.allowUncleanElections("moved")
	c.awaitNode(zkpaths.TopicPath("moved"), `"0":\[3,2\]`)
	wantRecords(p)

	p = c.loseFolder("recreated")
	c.start(2)
	c.awaitState("recreated", emptyISR)
	run.Stop(testenv.Patience)
	testenv.Eventually(c, "Kafka's controller has the folder created", func() bool { return len(c.folders(1, "recreated-0")) > 0 })
	c.takeOver()
	c.allowUncleanElections("recreated")
	wantRecords(p)
}

// The state znode is younger than the broker's registration, as that of a new topic is.
func TestGuardDistrustsAStateThatWasCreatedAgain(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b"})
	c.takeOver()
	p := c.loseFolder("t")
	c.awaitState("t", `"leader":-1,.*"isr":\[1\]`)
	path := zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t"})
	state := c.get(path)
	c.session(func(conn *zk.Conn) {
		_, err := conn.Multi(&zk.DeleteRequest{Path: path, Version: -1}, &zk.CreateRequest{Path: path, Data: []byte(state), Acl: zk.WorldACL(zk.PermAll)})
		c.must(err)
	})
	program.RunController(t, c.zk.Addr(), 1001, "--take-over").AwaitMatch("msg=(ready)")
	c.start(2)
	c.awaitState("t", emptyISR)
	c.want(0, "elected", "elect", "unclean", "t-0", "--yes", "--bootstrap-server", c.bootstrap())
	c.awaitInSync()
	p.restart().check()
}

func TestTakeoverMovesNoLeaderOfANewTopic(t *testing.T) {
	const partitions = 200
	c := startCluster(t, "3.9.1", []string{"a", "b"})
	producer := c.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite(), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1))
	defer producer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), testenv.Patience)
	defer cancel()
	assignment := strings.TrimSuffix(strings.Repeat("1:2,2:1,", partitions/2), ",")
	c.run("topics", "create", "t", "--replica-assignment", assignment, "--inter-broker-protocol-version", "3.9")
	var records []*kgo.Record
	for n := range int32(partitions) {
		records = append(records, &kgo.Record{Topic: "t", Partition: n})
	}
	written := make(chan error, 1)
	go func() { written <- producer.ProduceSync(ctx, records...).FirstErr() }()

	run := c.takeOver()
	t.Logf("after the takeover, broker 2 has %d of %d folders", len(c.folders(2, "t-*")), partitions)
	c.must(<-written)
	c.awaitInSync()
	for n := range int32(partitions) {
		state := c.get(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "t", Partition: n}))
		if !strings.Contains(state, fmt.Sprintf(`"leader":%d,`, 1+n%2)) {
			t.Fatalf("partition %d has the state %s:\n%s", n, state, run.Output())
		}
	}
}
