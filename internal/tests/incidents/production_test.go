package incidents

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// production is the part of a script that sets a cluster up as operators do. The fields combine.
type production struct {
	SASL bool `yaml:"sasl,omitempty"` // all listeners demand a login; clients have one user, and brokers and "run" another
	// ACLs turns an authorizer on, which has that many ACLs of other applications. It needs SASL. They are added once
	// the brokers have started, so only a restart takes aclReadTime for each.
	ACLs         int  `yaml:"acls,omitempty"`
	LeastRights  bool `yaml:"leastRights,omitempty"`  // the brokers' user has only ClusterAction, and is no super user; needs ACLs
	ControlPlane bool `yaml:"controlPlane,omitempty"` // the controller's requests use a listener of their own
	Refresh      int  `yaml:",omitempty"`             // the producers' metadata.max.age.ms in seconds; see refresh_test.go
	Typo         bool `yaml:",omitempty"`             // the oldest topic, which no step uses, has retention.ms=7d
}

func (p production) check() error {
	switch {
	case p.ACLs > 0 && !p.SASL:
		return errors.New("acls needs sasl")
	case p.LeastRights && p.ACLs == 0:
		return errors.New("leastRights needs acls")
	}
	return nil
}

const (
	// aclReadTime is how long a broker needs for each ACL. Kafka reads the znodes one by one, after it has registered
	// and stood for election, and serves only afterwards.
	aclReadTime = 4 * time.Millisecond
	// aclsPerZnode keeps the reads few. On a busy machine each costs far more than the relay adds to it.
	aclsPerZnode = 20
)

const (
	brokerUser, brokerPassword = "broker", "broker-secret"
	clientUser, clientPassword = "client", "client-secret"
)

// port is one of the listeners that brokers and "run" may have.
type port int

const (
	anyPort port = iota
	interBrokerPort
	clientPort
	controlPort

	portsPerParty = int(controlPort)
)

// ports returns those that the script's servers open.
func (s script) ports() []port {
	ports := []port{interBrokerPort}
	if s.Listeners {
		ports = append(ports, clientPort)
	}
	if s.ControlPlane {
		ports = append(ports, controlPort)
	}
	return ports
}

func (s script) portForClients() port {
	if s.Listeners {
		return clientPort
	}
	return interBrokerPort
}

func (s script) listenerName(p port) string {
	switch {
	case p == clientPort:
		return "EXTERNAL"
	case p == controlPort:
		return "CONTROL"
	case s.SASL:
		return "INTERNAL"
	}
	return "PLAINTEXT"
}

// securityKeys returns the lines about listeners, logins and ACLs that both brokers and controllers need.
func (s script) securityKeys() (keys []string) {
	protocol := kafka.Plaintext
	if s.SASL {
		protocol = kafka.SASLPlaintext
		keys = append(keys, "inter.broker.listener.name="+s.listenerName(interBrokerPort),
			"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN")
	}
	jaas := fmt.Sprintf("org.apache.kafka.common.security.plain.PlainLoginModule required username=%q password=%q user_%s=%q user_%s=%q;",
		brokerUser, brokerPassword, brokerUser, brokerPassword, clientUser, clientPassword)
	var protocols []string
	for _, p := range s.ports() {
		name := s.listenerName(p)
		protocols = append(protocols, fmt.Sprint(name, ":", protocol))
		if s.SASL {
			keys = append(keys, fmt.Sprintf("listener.name.%s.plain.sasl.jaas.config=%s", strings.ToLower(name), jaas))
		}
	}
	if s.SASL || len(protocols) > 1 {
		keys = append(keys, "listener.security.protocol.map="+strings.Join(protocols, ","))
	}
	if s.ControlPlane {
		keys = append(keys, "control.plane.listener.name="+s.listenerName(controlPort))
	}
	if s.ACLs > 0 {
		keys = append(keys, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer")
	}
	if s.ACLs > 0 && !s.LeastRights {
		keys = append(keys, "super.users=User:"+brokerUser)
	}
	return keys
}

// keysOfRun adds what the operator must tell "run" if it may not ask the brokers for their settings.
func (s script) keysOfRun() []string {
	if !s.LeastRights {
		return s.securityKeys()
	}
	return slices.Concat(s.securityKeys(), s.File, []string{"inter.broker.protocol.version=" + s.Kafka, "delete.topic.enable=true"})
}

const topicACLs = zkpaths.ACLs + "/Topic"

func allow(user, operation string) zkpaths.ACLEntry {
	return zkpaths.ACLEntry{Principal: "User:" + user, PermissionType: "Allow", Operation: operation, Host: "*"}
}

func createACLs(path string, entries ...zkpaths.ACLEntry) zkpaths.Write {
	return zkpaths.Write{Op: zkpaths.Create, Path: path, Data: zkpaths.EncodeACLs(entries)}
}

// grantRights precedes the first start of the brokers.
func (p *play) grantRights() {
	if p.script.ACLs == 0 {
		return
	}
	const clusterACLs = zkpaths.ACLs + "/Cluster"
	for _, path := range []string{zkpaths.ACLs, topicACLs, clusterACLs} {
		p.change(zkpaths.Write{Op: zkpaths.Create, Path: path})
	}
	p.change(createACLs(topicACLs+"/*", allow(clientUser, "All")))
	p.change(createACLs(clusterACLs+"/kafka-cluster", allow(brokerUser, "ClusterAction"), allow(clientUser, "Alter")))
}

// addOtherACLs writes the ACLs that make a start slow. No notification is needed, since they concern no request.
func (p *play) addOtherACLs(n int) {
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	var writes []zkpaths.Write
	var entries []zkpaths.ACLEntry
	for i := range n {
		entries = append(entries, allow(fmt.Sprint("other-", i), "Read"))
	}
	for some := range slices.Chunk(entries, aclsPerZnode) {
		writes = append(writes, createACLs(fmt.Sprint(topicACLs, "/other-", len(writes)), some...))
	}
	for batch := range slices.Chunk(writes, 100) {
		out, err := p.zk().Transact(ctx, batch)
		p.must(err)
		p.must(out[0].Error(batch[0].Path))
	}
}

// createTopicWithTypo precedes all other topics. The play does not measure this one.
func (p *play) createTopicWithTypo() {
	tp := kafka.TopicPartition{Topic: "with-typo"}
	var a zkpaths.PartitionAssignment
	a.Replicas = []kafka.BrokerID{1}
	for _, w := range zkpaths.CreateTopic(tp.Topic, zkpaths.Topic{Version: 1, Partitions: []zkpaths.PartitionAssignment{a}}, nil, false) {
		p.change(w)
	}
	c := newClient(p.site.dial)
	defer c.close()
	// Kafka could not create the log afterwards.
	p.await("the oldest topic has a leader", func() bool { return c.leads(p.site.address(1), tp) })
	p.set(zkpaths.TopicConfigPath(tp.Topic), "retention.ms=7d")
	for _, id := range p.script.ids() { // both kinds of brokers must agree
		p.await(fmt.Sprintf("broker %d fails to describe the oldest topic", id), func() bool {
			return c.describeFails(p.site.address(id), tp.Topic, kafka.UnknownServerError)
		})
	}
}
