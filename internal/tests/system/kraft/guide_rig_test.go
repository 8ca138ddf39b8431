package kraft

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/guide"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// guideLab is a secured cluster of real brokers, with an operator who knows only how to
// restart a server with a file and how to paste a command.
type guideLab struct {
	*checkLab
	servers   map[kafka.BrokerID]*checkJVM
	bootstrap []string
	ports     map[kafka.BrokerID]string // the controllers' addresses
}

const plainLogin = "org.apache.kafka.common.security.plain.PlainLoginModule required "

// guideBroker has SASL and TLS between the brokers, stores that only its listeners name,
// and a value other than the default for each setting that the test observes.
const guideBroker = `# Broker %[1]d
broker.id=%[1]d
log.dirs=data-%[1]d
zookeeper.connect=%[2]s
zookeeper.session.timeout.ms=40000
inter.broker.protocol.version=3.9

listeners=INTERNAL://%[3]s,CLIENT://%[4]s
listener.security.protocol.map=INTERNAL:SASL_SSL,CLIENT:SASL_SSL
inter.broker.listener.name=INTERNAL
sasl.enabled.mechanisms=PLAIN
sasl.mechanism.inter.broker.protocol=PLAIN
listener.name.internal.plain.sasl.jaas.config=` + plainLogin + `\
    username="broker" password="broker s\u00e9cret" \
    user_broker="broker s\u00e9cret";
listener.name.client.plain.sasl.jaas.config=` + plainLogin + `\
    user_admin="admin-secret" user_alice="alice-secret" user_bob="bob-secret";
ssl.keystore.type=PEM
ssl.truststore.type=PEM
listener.name.internal.ssl.keystore.location=%[5]s
listener.name.internal.ssl.truststore.location=%[6]s
listener.name.client.ssl.keystore.location=%[5]s

authorizer.class.name=kafka.security.authorizer.AclAuthorizer
super.users=User:broker;User:admin

num.partitions=3
default.replication.factor=%[7]d
delete.topic.enable=false
offsets.topic.replication.factor=%[7]d
log.cleaner.enable=false
`

func newGuideLab(t *testing.T, brokers, controllers int) *guideLab {
	jars := testenv.KafkaJars(t, "3.9.1")
	l := &guideLab{checkLab: &checkLab{T: t, dir: t.TempDir(), zk: testenv.ZooKeeper(t, testenv.WithProgram(binary)).Addr()}, servers: map[kafka.BrokerID]*checkJVM{}}
	l.write("log4j.properties", "log4j.rootLogger=WARN, out\nlog4j.logger.kafka.server.KafkaServer=INFO\nlog4j.logger.kafka.server.KafkaRaftServer=INFO\n"+
		"log4j.appender.out=org.apache.log4j.ConsoleAppender\nlog4j.appender.out.layout=org.apache.log4j.SimpleLayout\n")
	for _, dir := range []string{"bin", "brokers"} {
		l.must(os.Mkdir(filepath.Join(l.dir, dir), 0o700))
	}
	l.must(os.Symlink(binary, filepath.Join(l.dir, "bin", "zkcontroller")))
	l.must(os.WriteFile(filepath.Join(l.dir, "bin", "kafka-storage.sh"),
		[]byte("#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp '.:"+jars+"/*' kafka.tools.StorageTool \"$@\"\n"), 0o700))

	authority := certtest.NewAuthority(t)
	keys, trusted := authority.Issue(t, "kafka").KeyStore(t, certtest.PEM), authority.TrustStore(t, certtest.PEM)
	for _, user := range []string{"admin", "alice", "bob"} {
		l.write(user+".properties", fmt.Sprintf("security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.type=PEM\nssl.truststore.location=%s\n"+
			"sasl.jaas.config=%susername=\"%s\" password=\"%[3]s-secret\";\n", trusted, plainLogin, user))
	}
	for id := 1; id <= brokers; id++ {
		l.bootstrap = append(l.bootstrap, l.address())
		file := l.write(fmt.Sprintf("brokers/%d.properties", id), fmt.Sprintf(guideBroker, id, l.zk, l.address(), l.bootstrap[id-1], keys, trusted, brokers))
		l.servers[kafka.BrokerID(id)] = l.java("kafka.Kafka", file)
	}
	line := "zkcontroller kraft configs --server-properties brokers --out-dir migration --metadata-dir " + filepath.Join(l.dir, "metadata")
	l.ports = map[kafka.BrokerID]string{}
	for id := range kafka.BrokerID(controllers) {
		l.ports[3000+id] = l.address()
		line += fmt.Sprintf(" --controllers %d@%s", 3000+id, l.ports[3000+id])
	}
	l.paste(line)
	for id := kafka.BrokerID(3001); l.ports[id] != ""; id++ { // on one host, further controllers need other directories
		for _, stage := range []configs.Stage{configs.ControllersMigrating, configs.ControllersFinal} {
			l.edit(fmt.Sprintf("migration/%s/controller-%d.properties", stage, id), "", fmt.Sprint("log.dirs=metadata-", id))
		}
	}
	for _, server := range l.servers {
		server.logs("] started")
	}
	return l
}

func (l *guideLab) shell(line string) ([]byte, error) {
	cmd := testenv.Command(l.Context(), "sh", "-c", line)
	cmd.Dir, cmd.Env = l.dir, append(os.Environ(), "PATH="+filepath.Join(l.dir, "bin")+":"+os.Getenv("PATH"), "ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS=40000")
	return cmd.CombinedOutput()
}

func (l *guideLab) paste(line string) string {
	l.Helper()
	out, err := l.shell(line)
	if l.Logf("$ %s\n%s", line, out); err != nil {
		l.Fatal(err)
	}
	return string(out)
}

func (l *guideLab) statusLine() string {
	return "zkcontroller kraft status --configs migration --zookeeper " + l.zk + " --bootstrap-server " + strings.Join(l.bootstrap, ",") + " --command-config admin.properties"
}

// await asks until the next step is one that the test expects. On the way the cluster may
// settle, but no other step may be proposed, and finalizing only where the test allows it.
func (l *guideLab) await(name, says string) (s guide.Status) {
	l.Helper()
	var last []byte
	for deadline := time.Now().Add(3 * time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		out, _ := l.shell(l.statusLine() + " -o json 2>/dev/null") // the exit code is in the report
		s, last = guide.Status{}, out
		l.must(json.Unmarshal(out, &s))
		if s.Next == nil {
			continue
		}
		l.Logf("%s %v %v: %s: %s %q", s.Phase, s.Brokers, s.Controllers, s.Next.Name, s.Next.Says, s.Obstacles)
		switch expected := s.Next.Name == name && strings.Contains(s.Next.Says, says); {
		case s.MayFinalize != (expected && name == guide.Finalize), strings.Contains(string(out), "cret"):
			l.Fatalf("%s", out)
		case expected:
			return s
		case s.Next.Name != guide.Wait && s.Next.Name != guide.Repair:
			l.Fatalf("want the step %s: %s", name, out)
		}
	}
	l.Fatalf("the step %s does not come: %s", name, last)
	return s
}

// follow waits for a step and does what it says.
func (l *guideLab) follow(name string) {
	l.Helper()
	for _, a := range l.await(name, "").Next.Actions {
		if a.Run != "" {
			l.paste(a.Run)
		} else {
			l.restart(*a.Server, a.File)
		}
	}
}

func (l *guideLab) restart(id kafka.BrokerID, file string) {
	l.Helper()
	if old := l.servers[id]; old != nil {
		old.stop()
	}
	l.Logf("starting %d with %s", id, file)
	server := l.java("kafka.Kafka", file)
	l.servers[id] = server
	if l.ports[id] == "" {
		server.logs(" started")
		return
	}
	server.process.Await("the controller's port", func() bool { // its start ends only when it has a quorum
		conn, err := net.Dial("tcp", l.ports[id])
		return err == nil && conn.Close() == nil
	})
}

// edit writes a file with a change, in place unless to is set.
func (l *guideLab) edit(from, to, change string) string {
	text, err := os.ReadFile(filepath.Join(l.dir, from))
	l.must(err)
	return l.write(cmp.Or(to, from), krafttest.Edit(string(text), change))
}

func (l *guideLab) client(user string, more ...kgo.Opt) *kgo.Client {
	l.Helper()
	settings, err := clientconfig.Read(filepath.Join(l.dir, user+".properties"), nil)
	l.must(err)
	client, err := kgo.NewClient(append(append(settings.Options(time.Minute), kgo.SeedBrokers(l.bootstrap...), kgo.MetadataMinAge(200*time.Millisecond)), more...)...)
	l.must(err)
	l.Cleanup(client.Close)
	return client
}
