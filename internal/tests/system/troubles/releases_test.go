package troubles

import (
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
)

func TestHealthyClustersRaiseNoAlarm(t *testing.T) {
	for _, release := range []string{"3.9.1", "2.4.1", "0.10.2.2"} {
		t.Run(release, func(t *testing.T) {
			c := startCluster(t, release, []string{"a", "b", "c"}, "offsets.topic.replication.factor=3", "min.insync.replicas=2")
			c.run("topics", "create", "--topic", "orders", "--partitions", "6", "--replication-factor", "3", "--config", "retention.ms=86400000",
				"--inter-broker-protocol-version", release)
			c.awaitInSync()
			c.wantNoAlarm("idle")
			p := c.produce("orders")
			c.commit("orders")
			c.awaitInSync()
			c.wantNoAlarm("under traffic")
			for id := range len(c.brokers) {
				c.restartInSync(id + 1)
			}
			c.wantNoAlarm("after a rolling restart")
			c.run("elect", "preferred", "--all-topic-partitions")
			c.awaitNode("/admin/preferred_replica_election", "^missing$")
			for _, flags := range [][]string{nil, {"--probe=false"}, {"--bootstrap-server", c.bootstrap()}, {"--probe=false", "--config", c.brokers[1].config()}} {
				c.want(0, `0 errors, 0 warnings; 2 topics, 10 partitions, 3 brokers in \S+ s; ok$`, append([]string{"doctor", "--fail-on", "info", "--zookeeper", c.zk.Addr()}, flags...)...)
			}
			throttledMove(c, "first")
			if release == "3.9.1" {
				program.RunController(t, c.zk.Addr(), 1000, "--take-over").AwaitMatch(`(ready)`)
				c.wantNoAlarm("after the takeover")
				c.restartInSync(2)
				c.wantNoAlarm("after a restart under zkcontroller")
				throttledMove(c, "second")
			}
			p.check()
			if release == "0.10.2.2" {
				oldDefaults(c)
			}
		})
	}
}

// wantNoAlarm asks each tool that compares the views once. It does not retry, since an alarm that passes is a false one too.
func (c *cluster) wantNoAlarm(when string) {
	c.Helper()
	c.Log(when)
	c.wantNoDifference()
	c.want(0, "", "wait", "--timeout", "20s", "--zookeeper", c.zk.Addr())
}

func (c *cluster) wantNoDifference() {
	c.Helper()
	c.want(0, "0 errors, 0 warnings", c.probing("doctor", "--ignore", "leaders-unbalanced")...)
	rehearse := c.probing("rehearse", "restart", "3")
	if c.release == "0.10.2.2" { // it lacks DescribeConfigs
		rehearse = append(rehearse, "--config", c.brokers[1].config())
	}
	c.want(0, "^safe", rehearse...)
}

// probing adds the flags with which a command reads ZooKeeper and asks the brokers.
func (c *cluster) probing(args ...string) []string {
	return append(args, "--zookeeper", c.zk.Addr(), "--probe")
}

// throttledMove takes a busy partition from its leader to a new replica, which copies too slowly to finish until the throttle is raised.
func throttledMove(c *cluster, topic string) {
	c.create(topic, "1:2", "min.insync.replicas=1")
	client := c.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer client.Close()
	for range 100 {
		c.must(client.ProduceSync(c.Context(), &kgo.Record{Topic: topic, Value: make([]byte, 500_000)}).FirstErr())
	}
	p := c.produce(topic)
	plan := c.plan(topic, 3, 2)
	c.run("reassign", "execute", "--reassignment-json-file", plan, "--throttle", "300000")
	c.awaitNode("/brokers/topics/"+topic, `"0":\[\d,\d,\d\]`)
	c.Log("during a reassignment")
	c.wantNoDifference()
	c.awaitState(topic, `"isr":\[[12],[12]\]`)
	c.run("reassign", "execute", "--reassignment-json-file", plan, "--additional", "--throttle", "100000000", "--wait")
	c.wantNoAlarm("after a reassignment")
	p.check()
}

// Before 0.11 unclean elections are on by default, and before 2.4 nothing marks a replica as new.
func oldDefaults(c *cluster) {
	slow, source := c.bystander(3, 2)
	c.create("one", strconv.Itoa(source), "min.insync.replicas=1")
	c.produce("one").check()
	c.beginMove("one", slow, source, slow)
	c.want(0, "0 warnings.* unfinished: 1 reassignment$", "doctor", "--probe=false", "--zookeeper", c.zk.Addr(), "--confirm", "0", "--ignore", "under-replicated")
	c.want(1, "unclean.* one-0", "rehearse", "kill", strconv.Itoa(source), "--probe=false", "--zookeeper", c.zk.Addr())
}
