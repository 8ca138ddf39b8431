package kraft

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// checkLab starts Kafka's servers from the very files that kraft check is given,
// including those that package kraftprocess would not write.
type checkLab struct {
	*testing.T
	dir    string // the working directory of all processes
	zk     string
	server *zkserver.Server
	quorum string // the address of controller 3000
}

func newCheckLab(t *testing.T, tree *zkmeta.Tree) *checkLab {
	krafttest.Full(t)
	testenv.KafkaJars(t, "3.9.1")
	l := &checkLab{T: t, dir: t.TempDir()}
	l.server, l.zk = treetest.Server(t, tree)
	l.quorum = l.address()
	l.write("log4j.properties", "log4j.rootLogger=INFO, out\nlog4j.logger.kafka.server.KafkaConfig=WARN\n"+
		"log4j.appender.out=org.apache.log4j.ConsoleAppender\nlog4j.appender.out.layout=org.apache.log4j.SimpleLayout\n")
	return l
}

// loopbackBase returns the base tree with brokers at unused loopback ports.
func loopbackBase(t *testing.T) *zkmeta.Tree {
	b := krafttest.Base()
	for id := range kafka.BrokerID(3) {
		krafttest.Listen(b, id+1, (&checkLab{T: t}).port())
	}
	return b.Tree
}

func (l *checkLab) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *checkLab) port() int32 {
	return int32(testenv.FreePort(l))
}

func (l *checkLab) address() string { return fmt.Sprint("127.0.0.1:", l.port()) }

func (l *checkLab) write(name, text string) string {
	l.must(os.WriteFile(filepath.Join(l.dir, name), []byte(text), 0o600))
	return name
}

// file writes NAME.properties with this test's addresses.
func (l *checkLab) file(name, base string, changes ...string) string {
	base = strings.NewReplacer("127.0.0.1:2181", l.zk, "127.0.0.1:9092", l.address(), "127.0.0.1:9093", l.quorum).Replace(base)
	base = krafttest.Edit(base, "log.dirs="+name, "log.cleaner.enable=false", "zookeeper.session.timeout.ms=40000", "controlled.shutdown.enable=false")
	return l.write(name+".properties", krafttest.Edit(base, changes...))
}

// check runs kraft check on all files. It asks the brokers only if flags has --probe.
func (l *checkLab) check(flags ...string) (r readiness.Report) {
	l.Helper()
	cmd := exec.Command(binary, append([]string{"kraft", "check", "--zookeeper", l.zk, "--server-properties", ".", "--probe=false", "--confirm=0", "--timeout=2m", "-o", "json"}, flags...)...)
	cmd.Dir = l.dir
	out, err := cmd.Output()
	if json.Unmarshal(out, &r) != nil || strings.Contains(string(out), krafttest.Secret) {
		l.Fatalf("%v: %s", err, out)
	}
	return r
}

// expect compares the errors and warnings of check with want.
func (l *checkLab) expect(want string, flags ...string) readiness.Report {
	l.Helper()
	r := l.check(flags...)
	var names []string
	for _, f := range r.Findings {
		if f.Severity != report.Info {
			names = append(names, f.Name)
		}
	}
	if got := strings.Join(names, " "); got != want {
		l.Fatalf("found %q, want %q:\n%+v", got, want, r.Findings)
	}
	return r
}

// checkJVM is a Java program of Kafka.
type checkJVM struct {
	*checkLab
	process *testenv.Process
}

func (l *checkLab) java(args ...string) *checkJVM {
	cmd := exec.CommandContext(l.Context(), "java", append([]string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", ".:" + testenv.KafkaJars(l, "3.9.1") + "/*"}, args...)...)
	cmd.Dir = l.dir
	return &checkJVM{l, testenv.Start(l, strings.Join(args, " "), cmd)}
}

func (l *checkLab) source(name string) string {
	path, err := filepath.Abs("testdata/check/" + name + ".java")
	l.must(err)
	return path
}

func (l *checkLab) startKRaft(file, clusterID string) *checkJVM {
	l.java("kafka.tools.StorageTool", "format", "--cluster-id="+clusterID, "--config", file).succeeds()
	return l.java("kafka.Kafka", file)
}

func (p *checkJVM) logs(text string) *checkJVM {
	p.Helper()
	p.process.Await(text, func() bool { return strings.Contains(p.process.Output(), text) })
	return p
}

func (p *checkJVM) succeeds() string {
	p.Helper()
	p.process.Await("exit code 0", func() bool { return p.process.Ended() && p.process.Cmd.ProcessState.Success() })
	return p.process.Output()
}

func (p *checkJVM) diesOf(text string) {
	p.Helper()
	p.logs(text).process.Await("a failure", func() bool { return p.process.Ended() && !p.process.Cmd.ProcessState.Success() })
}

func (p *checkJVM) stop() {
	p.must(p.process.Cmd.Process.Signal(syscall.SIGTERM))
	p.process.Await("the end", p.process.Ended)
}

func (l *checkLab) register(id kafka.BrokerID) error {
	channel := kraftregistration.NewChannel([]string{l.quorum}, wire.DialOptions{})
	l.Cleanup(channel.Close)
	life := kraftregistration.Start(channel, kraftregistration.Options{Broker: kraftregistration.Broker{ID: id, ClusterID: krafttest.ClusterID, Level: kraftregistration.Level(kafka.V3_9IV0),
		Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: l.port()}}, Directories: [][16]byte{kraftregistration.NewID()}}})
	l.Cleanup(life.Close)
	return life.Registered(l.Context())
}

func (l *checkLab) ask(address string, req kmsg.Request) kmsg.Response {
	conn, err := wire.Dial(l.Context(), address, wire.DialOptions{})
	l.must(err)
	defer conn.Close()
	resp, err := conn.Request(l.Context(), req)
	l.must(err)
	return resp
}
