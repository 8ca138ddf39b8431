package securedclients

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

const serverJAAS = `KafkaServer {
  ` + plainModule + ` username="admin" password="admin-pw"
    user_admin="admin-pw" user_alice="alice-pw" user_bob="bob-pw";
  ` + scramModule + `;
};
`

// admin is the super user. It connects to the listener INTERNAL, all others to CLIENT.
var admin = user("PLAIN", "admin")

// broker is a cluster of one node.
type broker struct {
	*process
	zookeeper, internal, client string
}

// startBroker starts the broker of a scenario.
func startBroker(t *testing.T, zookeeper string, s scenario) *broker {
	ports := []int{testenv.FreePort(t), testenv.FreePort(t)}
	b := &broker{
		zookeeper: fmt.Sprint(zookeeper, "/", ports[0]),
		internal:  fmt.Sprint("127.0.0.1:", ports[0]),
		client:    fmt.Sprint(cmp.Or(s.host, "127.0.0.1"), ":", ports[1]),
	}
	lines := append([]string{
		"broker.id=1",
		"zookeeper.connect=" + b.zookeeper,
		"zookeeper.session.timeout.ms=120000",
		fmt.Sprintf("listeners=INTERNAL://%s,CLIENT://127.0.0.1:%d", b.internal, ports[1]),
		fmt.Sprintf("advertised.listeners=INTERNAL://%s,CLIENT://%s", b.internal, b.client),
		"listener.security.protocol.map=INTERNAL:SASL_PLAINTEXT,CLIENT:" + s.protocol,
		"inter.broker.listener.name=INTERNAL",
		"sasl.enabled.mechanisms=PLAIN",
		"sasl.mechanism.inter.broker.protocol=PLAIN",
		"authorizer.class.name=kafka.security.authorizer.AclAuthorizer",
		"super.users=User:admin",
		"auto.create.topics.enable=false",
		"offsets.topic.num.partitions=1",
		"offsets.topic.replication.factor=1",
		"group.initial.rebalance.delay.ms=0",
	}, s.keys...)
	cmd := testenv.Command(t.Context(), binary, "broker", "--controller", "--config", "server.properties")
	cmd.Dir, cmd.Env = t.TempDir(), []string{"KAFKA_OPTS=-Djava.security.auth.login.config=server.jaas"}
	check(t, os.WriteFile(filepath.Join(cmd.Dir, "server.properties"), []byte(strings.Join(lines, "\n")), 0o600))
	check(t, os.WriteFile(filepath.Join(cmd.Dir, "server.jaas"), []byte(serverJAAS), 0o600))
	b.process = start(t, cmd)
	check(t, b.await(func() error {
		conn, err := net.Dial("tcp", b.internal)
		if err != nil {
			return err
		}
		return conn.Close()
	}))
	if !s.unusable {
		b.fill(t, s.readers)
	}
	return b
}

// fill creates the topics t1 and t2 with one record each, and lets the principals read t1.
func (b *broker) fill(t *testing.T, readers []string) {
	do := func(want string, words ...string) error {
		return compare(runFranz(b.address(admin), patience, words), want)
	}
	check(t, b.await(func() error { return do("ok 1", "brokers") }))
	for _, topic := range []string{"t1", "t2"} {
		check(t, do("ok", "create", topic))
		check(t, b.await(func() error { return do("ok", "produce", topic) }))
	}
	for _, principal := range readers {
		check(t, do("ok", "ALLOW", principal, "*", "READ", "TOPIC", "LITERAL", "t1"))
	}
}

// address returns l with the address of its listener.
func (b *broker) address(l login) login {
	if l == admin {
		l.addr = b.internal
	} else {
		l.addr = b.client
	}
	return l
}
