package secured

import (
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

// The two tests together cover both ZooKeeper servers with both kinds of login,
// every mechanism between nodes, and every format of stores.

func TestOurControllerLeadsKafka(t *testing.T) {
	for name, s := range map[string]setup{
		"Apache ZooKeeper with JAAS":          {apache: true, mechanism: "SCRAM-SHA-512", format: certtest.JKS},
		"L-094 our ZooKeeper with mutual TLS": {mutualTLS: true, chroot: "/kafka", mechanism: "PLAIN", format: certtest.PKCS12},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, s)
			c.step("start", func() {
				c.start(ourController, 1000, c.jaas)
				c.awaitElected(1000)
				c.start(kafkaBroker, 1, c.jaas)
				c.start(kafkaBroker, 2, c.jaas)
				c.awaitController(1000)
			})
			c.operate()
			active := 1000
			if s.mechanism == "PLAIN" { // nobody has no SCRAM credential
				c.step("L-076 a controller without ClusterAction", func() {
					weak := c.start(ourController, 999, c.writeJAAS("nobody"))
					c.failOver(active, 999)
					c.awaitLog(weak, "User:nobody")
					c.awaitLog(weak, "ClusterAction")
					active = 999
				})
			}
			c.step("failover to a standby", func() {
				c.start(ourController, 1001, c.jaas)
				c.failOver(active, 1001)
				c.awaitController(1001)
				c.roundTrip()
			})
			c.step("restart of a broker", c.restartBroker)
			c.step("L-093 ACLs of znodes", c.znodesAreProtected)
			c.step("deletion", c.deleteTopic)
			c.step("failover to Kafka", func() {
				c.createTopic()
				c.stop(1001)
				c.awaitController(c.awaitElected(1, 2))
				c.roundTrip()
				c.deleteTopic()
			})
		})
	}
}

func TestKafkaLeadsOurBrokers(t *testing.T) {
	for name, s := range map[string]setup{
		"L-094 our ZooKeeper with JAAS":    {mechanism: "SCRAM-SHA-256", format: certtest.PKCS12},
		"Apache ZooKeeper with mutual TLS": {apache: true, mutualTLS: true, chroot: "/kafka", mechanism: "OAUTHBEARER", format: certtest.PEM},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newCluster(t, s)
			c.step("start", func() {
				c.start(kafkaBroker, 1, c.jaas)
				c.awaitElected(1)
				c.start(ourBroker, 2, c.jaas)
				c.start(ourBroker, 3, c.jaas)
				c.awaitController(1)
			})
			c.operate()
			c.step("restart of a broker", c.restartBroker)
			c.step("L-093 ACLs of znodes", c.znodesAreProtected)
			c.step("deletion", c.deleteTopic)
		})
	}
}

// operate runs the steps that are the same under either controller.
func (c *cluster) operate() {
	c.step("creation", c.createTopic)
	c.step("L-011 a user from kafka-configs", func() {
		c.tool("topics list"+c.as("alice"), 4, `refused the user "alice"`)
		c.addUser("alice", "SCRAM-SHA-512")
		c.awaitTopicError("alice", kerr.TopicAuthorizationFailed)
	})
	c.step("rights from kafka-acls", func() {
		c.tool("kafka.admin.AclCommand --add --allow-principal User:alice --operation Read --operation Write --topic orders"+c.as("admin"), 0)
		c.awaitTopicError("alice", nil)
		c.awaitTopicError("nobody", kerr.TopicAuthorizationFailed)
		c.roundTrip()
	})
	c.step("no administration without rights", func() {
		c.tool("topics create --topic other --replica-assignment 1"+c.as("alice"), 1, "TOPIC_AUTHORIZATION_FAILED")
		c.tool("topics delete --topic orders"+c.as("alice"), 1, "TOPIC_AUTHORIZATION_FAILED")
		c.tool("elect preferred --all-topic-partitions"+c.as("alice"), 1, "CLUSTER_AUTHORIZATION_FAILED")
	})
	c.step("reassignment", func() {
		c.write("plan.json", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2,1]},{"topic":"orders","partition":1,"replicas":[1,2]}]}`)
		c.tool("reassign execute --reassignment-json-file plan.json --wait"+c.as("admin"), 0)
		c.awaitLeaders("1[1 2] 2[1 2]")
		c.roundTrip()
	})
	c.step("election", func() { // each broker then serves what it has copied from the other
		c.tool("elect preferred --all-topic-partitions"+c.as("admin"), 0)
		c.awaitLeaders("2[1 2] 1[1 2]")
		c.roundTrip()
	})
	c.step("diagnosis", c.diagnose)
	c.step("offsets", c.commitOffsets)
}

func (c *cluster) addUser(name, mechanism string) {
	c.tool(fmt.Sprintf("kafka.admin.ConfigCommand --alter --entity-type users --entity-name %s --add-config %s=[password=%s]",
		name, mechanism, secret+name)+c.onZooKeeper(), 0, "Completed updating config")
}

func (c *cluster) createTopic() {
	c.tool("topics create --topic orders --replica-assignment 1,2"+c.as("admin"), 0)
	c.awaitLeaders("1[1] 2[2]")
}

func (c *cluster) deleteTopic() {
	c.tool("topics delete --topic orders"+c.as("admin"), 0)
	c.awaitGone("/admin/delete_topics/orders")
	c.awaitGone("/brokers/topics/orders")
	c.awaitTopicError("admin", kerr.UnknownTopicOrPartition)
	c.produced = 0
}

func (c *cluster) restartBroker() {
	n := c.stop(2)
	if n.kind == kafkaBroker {
		c.awaitLog(n, "Controlled shutdown request returned successfully")
	} else {
		c.awaitLog(n, "controlled shutdown succeeded")
	}
	c.awaitLeaders("1[1] 1[1]")
	c.roundTrip()
	c.start(n.kind, 2, c.jaas)
	c.awaitLeaders("1[1 2] 1[1 2]")
	c.tool("elect preferred --topic orders --partition 0"+c.onZooKeeper(), 0)
	c.awaitLeaders("2[1 2] 1[1 2]")
	c.roundTrip()
}

// commitOffsets makes a broker create __consumer_offsets for a user who may create no topics.
func (c *cluster) commitOffsets() {
	acl := kadm.NewACLs().Allow("User:alice").AllowHosts("*").Groups("shop-").ResourcePatternType(kadm.ACLPatternPrefixed).Operations(kadm.OpRead)
	created, err := kadm.NewClient(c.client("admin", 1)).CreateACLs(c.limit(), acl)
	c.check(err)
	c.check(created[0].Err)
	alice, offsets := kadm.NewClient(c.client("alice", 2)), kadm.Offsets{}
	offsets.AddOffset(topic, 0, 7, -1)
	for _, group := range []string{"shop-1", "shop-2"} { // one for each coordinator
		c.await(func() error { return alice.CommitAllOffsets(c.limit(), group, offsets) })
	}
	if err := alice.CommitAllOffsets(c.limit(), "other", offsets); !errors.Is(err, kerr.GroupAuthorizationFailed) {
		c.Errorf("a commit without rights: %v", err)
	}
}

func (c *cluster) diagnose() {
	c.tool("status"+c.onZooKeeper(), 0, "SASL_SSL://"+c.addrs[1])
	c.tool("status"+c.as("admin"), 0, c.addrs[1])
	c.tool("status"+c.as("nobody"), 4, "not authorized")
	c.tool("doctor --all --confirm 0 --probe --command-config admin.properties"+c.onZooKeeper(), 0, "0 errors, 0 warnings")
	c.tool("kraft check --confirm 0 --probe=false --server-properties server-1.properties --server-properties server-2.properties"+c.onZooKeeper(), 0, "0 errors, 0 warnings")
	anonymous := " --zookeeper " + c.plainPort + c.chroot
	c.toolWith("", "doctor --confirm 0"+anonymous, 5, "/config/users")
	c.toolWith("", "kraft check --confirm 0"+anonymous, 5, "/config/users")
	c.toolWith("", "topics delete --topic orders"+anonymous, 1, "no-auth")
}
