package troubles

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestViewsDiffer has the troubles in which the znodes look healthy, and only the brokers show that they are wrong or unheard.
func TestViewsDiffer(t *testing.T) {
	t.Parallel()
	control := map[int]*testenv.Proxy{} // carries the controller's requests to each broker
	c := startBrokers(t, "3.9.1", []string{"a", "b", "c"}, func(id int) []string {
		addr := fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
		control[id] = testenv.NewProxy(t, addr)
		return []string{"listeners=CONTROL://" + addr + ",PLAINTEXT://127.0.0.1:{port}", "advertised.listeners=CONTROL://" + control[id].Addr() + ",PLAINTEXT://127.0.0.1:{port}",
			"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROL:PLAINTEXT", "control.plane.listener.name=CONTROL", "offsets.topic.replication.factor=3"}
	})
	for _, story := range []struct {
		name string
		tell func(*cluster)
	}{
		{"a broker no longer hears the controller", func(c *cluster) { deafBroker(c, control) }},
		{"a topic gets another id", topicIDChanges},
		{"a backup is restored", backupIsRestored},
		{"the brokers start on an empty ZooKeeper", brokersStartOnNothing},
	} {
		if !t.Run(story.name, func(t *testing.T) {
			c.T, c.flags = t, []string{"--probe", "--ignore", "leaders-unbalanced"}
			story.tell(c)
		}) {
			return
		}
	}
}

// wantNotSafe checks that rehearse and wait refuse, and give that reason.
func (c *cluster) wantNotSafe(reason string) {
	c.Helper()
	c.want(1, reason, c.probing("rehearse", "restart", "2")...)
	c.want(3, reason, "wait", "--timeout", "8s", "--zookeeper", c.zk.Addr())
}

func deafBroker(c *cluster, control map[int]*testenv.Proxy) {
	deaf, other := c.bystander(2, 3)
	c.create("led", fmt.Sprintf("%d:%d", deaf, other))
	p := c.produce("led")
	c.wantHealthy()
	outOfDate := fmt.Sprintf("broker-out-of-date broker %d: ", deaf)

	control[deaf].Hold(testenv.Up)
	c.create("news", fmt.Sprintf("1:%d", other))
	c.diagnose(outOfDate + ".*news.* the topic is unknown")
	c.wantNotSafe("news.* the topic is unknown")

	c.run("reassign", "execute", "--reassignment-json-file", c.plan("led", other, deaf), "--wait")
	c.run("elect", "preferred", "--all-topic-partitions")
	c.awaitState("led", fmt.Sprintf(`"leader":%d`, other))
	c.want(1, outOfDate+".*it acts as the leader.* with acks=1 will be lost", c.probing("doctor")...)
	c.wantNotSafe("led-0.* it acts as the leader")

	finishWork := c.beginWork("begun")
	control[deaf].Release()
	c.wantHealthy()
	finishWork()
	p.check()
	c.delete("led", "news", "begun")
}

// Some tools add a partition by writing the topic's znode without its id. The next controller then makes up another.
func topicIDChanges(c *cluster) {
	const path = "/brokers/topics/pay"
	c.create("pay", "1:2,2:3")
	p := c.produce("pay")
	before := filepath.Join(c.TempDir(), "before.jsonl")
	c.run("snapshot", "save", before)
	c.edit(path, `^.*$`, `{"version":1,"partitions":{"0":[1,2],"1":[2,3],"2":[3,1]}}`)
	c.awaitNode(path+"/partitions/2/state", `"leader":3`)
	c.diagnose("topic-id-lost")
	c.run("zk", "delete", "/controller")
	c.awaitNode(path, "topic_id")
	// The followers' fetches may fail for the id, and then doctor rightly reports the high watermark too.
	usual := c.flags
	c.flags = slices.Concat(usual, []string{"--ignore", "high-watermark-stalled"})
	c.diagnose("topic-id-changed " + path)
	c.wantNotSafe("pay.* topic id")

	c.flags = append(c.flags, "--baseline", before)
	c.follow(c.diagnose("topic-id-changed " + path)[0], "restore the id.* restart clients")
	c.flags = slices.Concat(usual, []string{"--baseline", before})
	c.wantHealthy()
	c.want(0, "^safe", c.probing("rehearse", "restart", "2")...)
	c.restartInSync(2)
	c.wantHealthy()
	p.restart().check() // franz-go takes the other id for a new topic, and never writes to it again
	c.delete("pay")
}

// After the backup, solo moves to another broker, which then has the only copy.
func backupIsRestored(c *cluster) {
	c.create("pair", "1:2")
	c.create("solo", "1")
	c.commit("pair")
	data, backup := filepath.Join(c.zk.DataDir(), "version-2"), c.TempDir()
	c.wantHealthy()
	c.must(os.CopyFS(backup, os.DirFS(data)))
	const lostWrites = 2000 // more than the sessions of this test make up for
	c.advanceZxid(lostWrites)
	c.run("topics", "alter", "--topic", "pair", "--config", "retention.ms=86400000") // every broker reads this, and sees the zxid
	for topic, target := range map[string][]int{"pair": {2, 3}, "solo": {3}} {
		c.run("reassign", "execute", "--reassignment-json-file", c.plan(topic, target...), "--wait")
		c.produce(topic).check()
	}
	c.wantHealthy()
	c.zk.Stop()
	c.must(os.RemoveAll(data))
	c.must(os.CopyFS(data, os.DirFS(backup)))
	c.must(c.zk.Restart())

	// ZooKeeper refuses clients that have seen a later zxid, so the brokers' sessions expire.
	wantRestartNothing(c, "zookeeper-behind", "--bootstrap-server", c.bootstrap())
	c.awaitBrokers("^missing$")
	wantRestartNothing(c, "zookeeper-behind", "--bootstrap-server", c.bootstrap())

	// Other writes pass that zxid. The brokers register again, and elect a controller that believes the backup.
	c.advanceZxid(2 * lostWrites)
	c.awaitBrokers("endpoints")
	testenv.Eventually(c, "the old leader of solo has an empty log", func() bool { return c.folders(1, "solo-0") != nil })
	wantRestartNothing(c, "zookeeper-behind", "--probe")
	c.want(1, "stray-replica (pair-0, )?solo-0: broker 3 .* whose logs are empty", c.probing("doctor")...)
}

func (c *cluster) advanceZxid(writes int) {
	c.session(func(z *zk.Conn) {
		for range writes {
			_, err := z.Set("/", nil, -1)
			c.must(err)
		}
	})
}

func (c *cluster) awaitBrokers(registration string) {
	c.Helper()
	for id := range c.brokers {
		c.awaitNode("/brokers/ids/"+strconv.Itoa(id), registration)
	}
}

// wantRestartNothing checks that no tool approves, and that doctor's only remedy is that for the loss.
func wantRestartNothing(c *cluster, finding string, flags ...string) {
	c.Helper()
	const warning = "ZooKeeper is behind the brokers: restart nothing, and follow docs/recovery.md"
	c.flags, flags = flags, append(flags, "--zookeeper", c.zk.Addr())
	c.want(1, "^"+warning+".* "+finding, append([]string{"doctor"}, flags...)...)
	for _, f := range c.doctor().Findings {
		if remedy := fmt.Sprint(f.Remedy); f.Remedy != nil && (f.Name != finding || !strings.Contains(remedy, "docs/recovery.md")) {
			c.Errorf("%s has the remedy %s", f.Name, remedy)
		}
	}
	c.want(1, warning, append([]string{"rehearse", "restart", "2"}, flags...)...)
	// wait compares the views only once the znodes show all replicas in sync.
	c.want(3, warning+"|not in sync|no broker is known", "wait", "--timeout", "8s", "--zookeeper", c.zk.Addr())
}

// Without meta.properties, brokers join the new cluster and keep their logs.
func brokersStartOnNothing(c *cluster) {
	for _, b := range c.brokers {
		b.Kill()
		for _, dir := range b.logDirs() {
			c.must(os.Remove(dir + "/meta.properties"))
		}
	}
	c.zk.Stop()
	c.must(os.RemoveAll(filepath.Join(c.zk.DataDir(), "version-2")))
	c.must(c.zk.Restart())
	c.start(2)
	c.start(3)
	wantRestartNothing(c, "data-lost", "--probe")
	c.create("solo", "2")
	wantRestartNothing(c, "data-lost", "--probe")
}
