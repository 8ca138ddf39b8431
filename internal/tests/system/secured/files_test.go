package secured

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

// setup is what differs between the clusters.
type setup struct {
	apache    bool // Apache ZooKeeper instead of ours
	mutualTLS bool // ZooKeeper knows the nodes by certificate instead of by SASL
	chroot    string
	mechanism string // between the nodes
	format    string // of all stores
}

// secret is the prefix of each user's password; the user's name follows.
const secret = "passw0rd-of-"

const (
	plainModule  = "org.apache.kafka.common.security.plain.PlainLoginModule"
	scramModule  = "org.apache.kafka.common.security.scram.ScramLoginModule"
	oauthModule  = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule"
	digestModule = "org.apache.zookeeper.server.auth.DigestLoginModule"
)

// login returns a JAAS entry that logs in as user and accepts the given users.
func login(module, user string, accepted ...string) string {
	entry := fmt.Sprintf("%s required username=%q password=%q", module, user, secret+user)
	for _, name := range accepted {
		entry += fmt.Sprintf(" user_%s=%q", name, secret+name)
	}
	return entry + ";"
}

// write writes a file in the working directory of all processes and returns its path.
func (c *cluster) write(name string, lines ...string) string {
	path := filepath.Join(c.dir, name)
	c.check(os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	return path
}

func (c *cluster) storeKeys(prefix, path string) string {
	keys := fmt.Sprintf("%[1]s.location=%[2]s\n%[1]s.type=%[3]s", prefix, path, c.format)
	if c.format != certtest.PEM {
		keys += "\n" + prefix + ".password=" + certtest.Password
	}
	return keys
}

func (c *cluster) trustKeys(prefix string) string {
	return c.storeKeys(prefix, c.authority.TrustStore(c.whole, c.format))
}

func (c *cluster) identityKeys(prefix, name string) string {
	return c.storeKeys(prefix, c.authority.Issue(c.whole, name).KeyStore(c.whole, c.format))
}

func (c *cluster) zooKeeperKeys() string {
	if !c.mutualTLS {
		return ""
	}
	return "zookeeper.ssl.client.enable=true\nzookeeper.clientCnxnSocket=org.apache.zookeeper.ClientCnxnSocketNetty\n" +
		c.trustKeys("zookeeper.ssl.truststore") + "\n" + c.identityKeys("zookeeper.ssl.keystore", "kafka")
}

// writeJAAS writes the JAAS file of a node that logs in to other nodes as user.
func (c *cluster) writeJAAS(user string) string {
	lines := []string{"KafkaServer {", login(plainModule, user, "kafka", "admin", "nobody"), login(scramModule, user), "};"}
	if !c.mutualTLS {
		lines = append(lines, "Client {", login(digestModule, "kafka"), "};")
	}
	return c.write(user+".jaas", lines...)
}

// writeToolFiles writes USER.properties for a super user, a SCRAM user and a user without rights.
func (c *cluster) writeToolFiles() {
	for _, u := range []struct{ name, mechanism, module string }{
		{"admin", "PLAIN", plainModule}, {"alice", "SCRAM-SHA-512", scramModule}, {"nobody", "PLAIN", plainModule},
	} {
		c.write(u.name+".properties", "security.protocol=SASL_SSL", c.trustKeys("ssl.truststore"),
			"sasl.mechanism="+u.mechanism, "sasl.jaas.config="+login(u.module, u.name))
	}
	c.write("zookeeper.properties", c.zooKeeperKeys())
	c.write("log4j.properties", "log4j.rootLogger=WARN, out", "log4j.logger.kafka.server.KafkaServer=INFO", "log4j.logger.kafka.authorizer.logger=INFO",
		"log4j.appender.out=org.apache.log4j.ConsoleAppender", "log4j.appender.out.layout=org.apache.log4j.PatternLayout",
		"log4j.appender.out.layout.ConversionPattern=%d %p %m%n")
}

// writeServer writes the properties of any node: broker or controller, Kafka's or ours.
func (c *cluster) writeServer(id int, addr string) string {
	return c.write(fmt.Sprintf("server-%d.properties", id),
		fmt.Sprint("broker.id=", id),
		fmt.Sprint("log.dirs=data-", id),
		"listeners=SASL_SSL://"+addr,
		"security.inter.broker.protocol=SASL_SSL",
		"sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
		"sasl.mechanism.inter.broker.protocol="+c.mechanism,
		"listener.name.sasl_ssl.oauthbearer.sasl.jaas.config="+oauthModule+` required unsecuredLoginStringClaim_sub="kafka";`,
		c.trustKeys("ssl.truststore"),
		c.identityKeys("ssl.keystore", fmt.Sprint("node-", id)),
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
		"super.users=User:kafka;User:admin",
		"zookeeper.connect="+c.connect,
		"zookeeper.set.acl=true",
		"zookeeper.session.timeout.ms=120000",
		c.zooKeeperKeys(),
		"auto.leader.rebalance.enable=false",
		"replica.lag.time.max.ms=120000",
		"replica.fetch.backoff.ms=100",
		"replica.fetch.wait.max.ms=100",
		"offsets.topic.num.partitions=2",
		"offsets.topic.replication.factor=2",
		"log.cleaner.enable=false")
}
