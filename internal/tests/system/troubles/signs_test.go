package troubles

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// TestSigns has the findings that notice a trouble without knowing its cause.
func TestSigns(t *testing.T) {
	for _, release := range []string{"3.9.1", "2.4.1"} {
		t.Run(release, func(t *testing.T) {
			c := startBrokers(t, release, []string{"a", "b", "c"}, func(id int) []string {
				props := []string{"offsets.topic.num.partitions=1", "offsets.topic.replication.factor=3",
					"replica.lag.time.max.ms=600000", // or an old leader soon removes the followers that it refuses
					"authorizer.class.name=kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found=true"}
				if id == 1 {
					props = append(props, "super.users=User:root")
				}
				return props
			})
			c.flags = []string{"--probe", "--ignore", "leaders-unbalanced"}
			c.create("t", "1:2")
			for _, step := range []struct {
				name string
				play func(*cluster)
			}{{"minimum ISR", minISRIsUnreachable}, {"lost znodes", znodesAreLost}, {"disk", diskIsNotMounted}, {"ACL", firstClusterACL},
				{"undone reassignment", reassignmentIsUndone}, {"restore", deathFollowsARestore}} {
				t.Run(step.name, func(t *testing.T) {
					own := *c
					own.T = t
					step.play(&own)
				})
			}
		})
	}
}

// awaitFinding waits until doctor has a finding that matches "NAME ABOUT: SAYS", whatever else it has.
func (c *cluster) awaitFinding(pattern string) (found report.Finding) {
	c.Helper()
	var all []string
	err := testenv.Poll(testenv.Patience, func() error {
		all = nil
		for _, f := range c.doctor().Findings {
			text := f.Name + " " + strings.Join(f.All, ",") + ": " + f.Says
			if all = append(all, text); regexp.MustCompile("^" + pattern).MatchString(text) {
				found = f
				c.Log(text)
				return nil
			}
		}
		return os.ErrNotExist
	})
	if err != nil {
		c.Fatalf("want %q, got:\n%s", pattern, strings.Join(all, "\n"))
	}
	return found
}

// write tries one record with acks=all.
func (c *cluster) write(topic string, limit time.Duration) error {
	client := c.client(kgo.DisableIdempotentWrite(), kgo.UnknownTopicRetries(-1), kgo.ProduceRequestTimeout(limit))
	defer client.Close()
	ctx, cancel := context.WithTimeout(c.Context(), limit)
	defer cancel()
	return client.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr()
}

func minISRIsUnreachable(c *cluster) {
	c.create("lone", "1", "min.insync.replicas=2")
	severity := c.awaitFinding("min-isr-unreachable lone").Severity
	if refuses := c.brokers[1].Version == "2.4.1"; !refuses {
		c.must(c.write("lone", testenv.Patience))
		if severity != report.Warning {
			c.Errorf("writes work, but the severity is %v", severity)
		}
	} else if err := c.write("lone", 2*time.Second); err == nil || severity != report.Error {
		c.Errorf("the write ends with %v, and the severity is %v", err, severity)
	}
	c.delete("lone")
}

func znodesAreLost(c *cluster) {
	c.session(func(z *zk.Conn) { c.must(z.Delete("/latest_producer_id_block", -1)) })
	c.follow(c.awaitFinding("producer-ids-lost"), "create it")
	c.produce("t").check()
	c.edit("/cluster/id", `"id":"[^"]*"`, `"id":"AAAAAAAAAAAAAAAAAAAAAQ"`)
	c.follow(c.diagnose("cluster-id-changed")[0], "write their id back")
	c.wantHealthy()
}

func reassignmentIsUndone(c *cluster) {
	const path = "/brokers/topics/t"
	c.session(func(z *zk.Conn) {
		_, err := z.Create("/admin/reassign_partitions", []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[7,8]}]}`), 0, zk.WorldACL(zk.PermAll))
		c.must(err)
	})
	c.awaitNode(path, `\[7,8,1,2\]`)
	c.session(func(z *zk.Conn) { c.must(z.Delete("/admin/reassign_partitions", -1)) })
	c.edit(path, `\[7,8,1,2\]`, `[1,2]`)
	repair := c.awaitFinding("reassignment-inconsistent t-0: .*fail at every election")
	c.want(0, "^possible, with warnings.*differs-from-kafka t-0", "rehearse", "failover", "--probe=false", "--zookeeper", c.zk.Addr())
	if c.brokers[1].Version != "2.4.1" { // whose next controller would store an empty list instead
		c.session(func(z *zk.Conn) { c.must(z.Delete("/controller", -1)) })
		c.flags = append(slices.Clone(c.flags), "--confirm", "2s")
		c.awaitFinding("controller-loop")
		repair = c.awaitFinding("reassignment-inconsistent")
		repair.Remedy = repair.Remedy[:1] // in the loop, there may be no /controller to delete
	}
	c.follow(repair, "empty adding_replicas")
	c.wantHealthy()
	c.must(c.write("t", testenv.Patience))
}

func diskIsNotMounted(c *cluster) {
	c.create("solo", "3")
	c.must(c.write("solo", testenv.Patience))
	client := c.client()
	defer client.Close()
	testenv.Eventually(c, "an offset is committed", func() bool {
		return kadm.NewClient(client).CommitAllOffsets(c.Context(), "billing", kadm.Offsets{"solo": {0: {Topic: "solo", At: 1, LeaderEpoch: -1}}}) == nil
	})
	c.wantHealthy()
	c.brokers[3].Stop()
	c.startEmpty(3)
	c.awaitFinding(`log-behind-consumers solo-0: group "billing" has committed offset 1 .* ends at 0`)
	c.delete("solo")
	c.wantHealthy()
}

func firstClusterACL(c *cluster) {
	client := c.client()
	defer client.Close()
	admin := kadm.NewClient(client)
	acl := kadm.NewACLs().Clusters().Allow("User:ANONYMOUS").AllowHosts("*").Operations(kadm.OpAlter).ResourcePatternType(kadm.ACLPatternLiteral)
	_, err := admin.CreateACLs(c.Context(), acl)
	c.must(err)
	c.awaitFinding("brokers-not-authorized .* on " + humanize.Brokers([]kafka.BrokerID{1, 2, 3}))
	// Now the brokers show their settings, and those hide who the super users of broker 1 are.
	_, err = admin.CreateACLs(c.Context(), acl.Operations(kadm.OpAlter, kadm.OpDescribeConfigs))
	c.must(err)
	c.awaitFinding("brokers-not-authorized .* on " + humanize.Brokers([]kafka.BrokerID{2, 3}))
	testenv.Eventually(c, "a write that the leader has taken times out", func() bool {
		return c.write("t", 3*time.Second) != nil && slices.ContainsFunc(c.doctor().Findings, func(f report.Finding) bool { return f.Name == "high-watermark-stalled" })
	})
	c.awaitFinding("high-watermark-stalled t-0: .*ClusterAction to nobody")
	_, err = admin.DeleteACLs(c.Context(), acl)
	c.must(err)
	c.wantHealthy()
}

// One state goes back to its first leader, and the election after a death then repeats a leader epoch.
func deathFollowsARestore(c *cluster) {
	c.create("old", "3:1:2")
	const path = "/brokers/topics/old/partitions/0/state"
	backup := c.get(path)
	c.kill(3)
	c.awaitState("old", `"leader":1`)
	c.start(3)
	c.awaitInSync()
	c.edit(path, `.+`, backup)
	follower := 2
	if strings.Contains(c.get("/controller"), `"brokerid":2`) {
		follower = 1
	}
	c.kill(follower)
	c.awaitState("old", `"leader_epoch":1`)
	c.awaitFinding("zookeeper-behind old-0")
}
