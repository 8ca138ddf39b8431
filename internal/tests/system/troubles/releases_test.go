package troubles

import (
	"strconv"
	"testing"
)

func TestHealthyClustersRaiseNoAlarm(t *testing.T) {
	for _, release := range []string{"3.9.1", "2.4.1", "0.10.2.2"} {
		t.Run(release, func(t *testing.T) {
			c := startCluster(t, release, []string{"a", "b", "c"}, "offsets.topic.replication.factor=3", "min.insync.replicas=2")
			c.run("topics", "create", "--topic", "orders", "--partitions", "6", "--replication-factor", "3", "--config", "retention.ms=86400000",
				"--inter-broker-protocol-version", release)
			p := c.produce("orders")
			c.commit("orders")
			c.restart(2)
			c.awaitInSync()
			c.run("elect", "preferred", "--all-topic-partitions")
			c.awaitNode("/admin/preferred_replica_election", "^missing$")
			for _, flags := range [][]string{nil, {"--probe"}, {"--bootstrap-server", c.bootstrap()}, {"--config", c.brokers[1].config()}} {
				c.want(0, `0 errors, 0 warnings; 2 topics, 10 partitions, 3 brokers in \S+ s; ok$`, append([]string{"doctor", "--fail-on", "info", "--zookeeper", c.zk.Addr()}, flags...)...)
			}
			p.check()
			if release == "0.10.2.2" {
				oldDefaults(c)
			}
		})
	}
}

// Before 0.11 unclean elections are on by default, and before 2.4 nothing marks a replica as new.
func oldDefaults(c *cluster) {
	slow, source := c.bystander(3, 2)
	c.create("one", strconv.Itoa(source), "min.insync.replicas=1")
	c.produce("one").check()
	c.beginMove("one", slow, source, slow)
	c.want(0, "0 warnings.* unfinished: 1 reassignment$", "doctor", "--zookeeper", c.zk.Addr(), "--confirm", "0", "--ignore", "under-replicated")
	c.want(1, "unclean.* one-0", "rehearse", "lose", strconv.Itoa(source), "--zookeeper", c.zk.Addr())
}
