package troubles

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestListenersDiffer(t *testing.T) {
	t.Parallel()
	c := startCluster(t, "3.9.1", []string{"a", "b"})
	c.flags = []string{"--probe", "--ignore", "leaders-unbalanced"}
	c.create("t", "1:2,2:1")
	p := c.produce("t")
	addListener := func(id int) (undo func()) {
		port := testenv.FreePort(c)
		defer c.restartInSync(id)
		return c.configure(id, fmt.Sprintf("listeners=PLAINTEXT://%s,EXTERNAL://127.0.0.1:%d", c.brokers[id].Addr(), port),
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,EXTERNAL:PLAINTEXT")
	}
	undo := addListener(1)
	c.follow(c.diagnose(`\S+ /brokers/ids/2: the listener EXTERNAL is on broker 1`)[0], "if EXTERNAL is needed: add it .* broker 2")
	addListener(2)
	c.wantHealthy()
	undo()
	c.restartInSync(1)
	c.follow(c.diagnose(`\S+ /brokers/ids/1: the listener EXTERNAL is on broker 2`)[0], "if it is not: take it out .* broker 2")
	c.configure(2, "listeners=PLAINTEXT://"+c.brokers[2].Addr())
	c.restartInSync(2)
	c.wantHealthy()
	p.check()
}

func (c *cluster) restartInSync(id int) { c.Helper(); c.restart(id); c.awaitInSync() }

func TestZooKeeperLosesItsData(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a"})
	c.create("t", "1")
	p := c.produce("t")
	before := filepath.Join(t.TempDir(), "before.jsonl")
	c.run("snapshot", "save", before)
	data := filepath.Join(c.zk.DataDir(), "version-2")
	startEmpty := func() { c.zk.Stop(); c.must(os.Rename(data, data+".latest")); c.must(c.zk.Restart()) }
	restore := func() {
		c.zk.Stop()
		c.must(os.RemoveAll(data))
		c.must(os.Rename(data+".latest", data))
		c.must(c.zk.Restart())
	}
	const remedy = "Do not restart brokers, touch meta.properties or create topics.* start it on its latest data"

	startEmpty()
	c.follow(c.diagnose("no-kafka-here")[0], "ZooKeeper lost its data: .*"+remedy)
	restore()
	c.wantHealthy()
	p.awaitWrites()

	c.brokers[1].Stop()
	startEmpty()
	if c.brokers[1].Start() == nil {
		t.Fatal("the broker has joined another cluster")
	}
	c.want(1, "no-brokers .* did not finish its start", "doctor", "--zookeeper", c.zk.Addr())
	c.flags = []string{"--baseline", before}
	c.follow(c.diagnose(`\S+ /cluster/id: ZooKeeper lost its data`)[0], remedy)
	restore()
	c.start(1)
	c.wantHealthy()
	p.check()
}

// After its first fetch, a throttled follower waits until its quota's window has passed. These
// brokers have a long window, which stands in for producers that use up the throttle.
func TestThrottleStalls(t *testing.T) {
	t.Parallel() // it mostly waits between doctor's checks
	c := startCluster(t, "3.9.1", []string{"a", "b"}, "replication.quota.window.size.seconds=600")
	c.create("t", "1")
	p := c.produce("t")
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for range 8 {
		c.must(client.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: make([]byte, 500_000)}).FirstErr())
	}
	plan := c.file(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}`)
	execute := []string{"reassign", "execute", "--reassignment-json-file", plan, "--bootstrap-server", c.bootstrap()}
	program.Must(t, append(execute, "--throttle", "1")...)
	c.flags = []string{"--probe", "--confirm", "15s", "--ignore", "leaders-unbalanced"}
	c.follow(c.diagnose("reassignment-stalled broker 2:")[0], "raise the throttle")
	program.Must(t, "reassign", "verify", plan, "--wait", "--bootstrap-server", c.bootstrap())
	c.awaitState("t", `"isr":\[2\]`)
	p.check()
}
