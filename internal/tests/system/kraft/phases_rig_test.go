package kraft

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// stage is a ZooKeeper with a real KRaft controller and processes of ours around it.
type stage struct {
	testing.TB            // the current step
	whole      testing.TB // owns the processes
	ctx        context.Context
	kafka      kraftprocess.Installation
	zk         string
	session    *zkstore.Session
	mute       int32 // a port that accepts connections and never answers

	kc      *kraftprocess.Controller
	channel *kraftregistration.Channel
	brokers []*kraftregistration.Lifecycle
}

// newStage serves g, whose brokers get the mute port.
func newStage(t testing.TB, g *treetest.Builder) *stage {
	t.Helper()
	jars := testenv.KafkaJars(t, "3.9.1")
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Minute)
	t.Cleanup(cancel)
	s := &stage{TB: t, whole: t, ctx: ctx}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	s.check(err)
	t.Cleanup(func() { l.Close() })
	s.mute = int32(l.Addr().(*net.TCPAddr).Port)
	for z := range g.Below(zkpaths.BrokerIDs) {
		id, _ := zkpaths.ParseBrokerPath(z.Path)
		krafttest.Listen(g, id, s.mute)
	}
	s.zk = treetest.Serve(t, g.Tree)
	s.session, err = zkstore.Dial(ctx, zkstore.Options{Servers: []string{s.zk}, SessionTimeout: 40 * time.Second}, func(zkpaths.Notice) {})
	s.check(err)
	t.Cleanup(func() { _ = s.session.Close(context.Background()) })
	s.kafka, err = kraftprocess.Find(ctx, jars)
	s.check(err)
	return s
}

// step runs a subtest on which the later ones build.
func (s *stage) step(name string, f func()) {
	ok := s.whole.(*testing.T).Run(name, func(t *testing.T) {
		s.TB = t
		f()
	})
	if s.TB = s.whole; !ok {
		s.FailNow()
	}
}

func (s *stage) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// equal compares a value with the way it should print.
func (s *stage) equal(what string, got, want any) {
	s.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		s.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (s *stage) await(what string, done func() bool) {
	s.Helper()
	for !done() {
		select {
		case <-s.ctx.Done():
			s.Fatalf("timed out waiting for %s", what)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// startKRaft starts a newly formatted controller that fences no broker.
func (s *stage) startKRaft(properties ...string) {
	s.Helper()
	keys := map[string]string{"broker.session.timeout.ms": "600000", "zookeeper.session.timeout.ms": "40000", "auto.leader.rebalance.enable": "false"}
	for _, p := range properties {
		key, value, _ := strings.Cut(p, "=")
		keys[key] = value
	}
	kc, err := kraftprocess.Start(s.ctx, kraftprocess.Options{Kafka: s.kafka, Dir: s.whole.TempDir(), ClusterID: krafttest.ClusterID, ZooKeeper: s.zk,
		Loggers:    map[string]string{"kafka.zookeeper.ZooKeeperClient": "INFO", "org.apache.kafka.controller.FeatureControlManager": "INFO"},
		Properties: keys})
	s.check(err)
	s.whole.Cleanup(func() {
		kc.Kill()
		if status := kc.Status(); s.whole.Failed() {
			last, _ := status.LastError()
			s.whole.Logf("the KRaft controller was in %s; its last error: %s", status.State, last)
		}
	})
	s.kc, s.channel, s.brokers = kc, kraftregistration.NewChannel([]string{kc.Addr()}, wire.DialOptions{}), nil
	s.whole.Cleanup(s.channel.Close)
	s.check(kc.AwaitState(s.ctx, kraftprocess.WaitForBrokers))
}

func (s *stage) restartKRaft(changes map[string]string) {
	s.Helper()
	s.kc.Kill()
	s.channel.Close()
	s.check(s.kc.Restart(s.ctx, changes))
}

func (s *stage) broker(id kafka.BrokerID) kraftregistration.Broker {
	return kraftregistration.Broker{ID: id, ClusterID: krafttest.ClusterID, Level: 21, Directories: [][16]byte{kraftregistration.NewID()},
		Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: s.mute}}}
}

// register registers the brokers 1 to 3 with the KRaft controller, in the background.
func (s *stage) register() {
	for id := range kafka.BrokerID(3) {
		s.brokers = append(s.brokers, s.join(s.broker(id+1)))
	}
}

func (s *stage) join(b kraftregistration.Broker) *kraftregistration.Lifecycle {
	l := kraftregistration.Start(s.channel, kraftregistration.Options{Broker: b, Interval: 500 * time.Millisecond})
	s.whole.Cleanup(l.Close)
	return l
}

func (s *stage) awaitDualWrite() {
	s.Helper()
	s.check(s.kc.AwaitState(s.ctx, kraftprocess.DualWrite))
	for _, l := range s.brokers {
		s.check(l.Unfenced(s.ctx))
	}
}

// awaitStuck waits until the driver repeats a message, and checks its state.
func (s *stage) awaitStuck(state kraftprocess.State, text string) {
	s.Helper()
	_, err := s.kc.AwaitEntry(s.ctx, text, 3)
	s.check(err)
	s.equal("the driver's state", s.kc.Status().State, state)
}

// ask sends a request to the KRaft controller over a new connection.
func (s *stage) ask(req kmsg.Request, version int16) kmsg.Response {
	s.Helper()
	channel := kraftregistration.NewChannel([]string{s.kc.Addr()}, wire.DialOptions{})
	defer channel.Close()
	resp, err := channel.Ask(s.ctx, req, version, version)
	s.check(err)
	return resp
}

func (s *stage) createTopic(name string) kafka.TopicID {
	s.Helper()
	resp := s.ask(&kmsg.CreateTopicsRequest{TimeoutMillis: 60000, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: -1, ReplicationFactor: -1,
		ReplicaAssignment: []kmsg.CreateTopicsRequestTopicReplicaAssignment{{Replicas: []int32{1, 2, 3}}}}}}, 7).(*kmsg.CreateTopicsResponse)
	s.equal("CreateTopics", resp.Topics[0].ErrorCode, 0)
	return resp.Topics[0].TopicID
}

func (s *stage) configure(kind kmsg.ConfigResourceType, name, key, value string) {
	s.Helper()
	resp := s.ask(&kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kind, ResourceName: name,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: key, Value: &value}}}}}, 1).(*kmsg.IncrementalAlterConfigsResponse)
	s.equal("IncrementalAlterConfigs", resp.Resources[0].ErrorCode, 0)
}

func (s *stage) cluster() *zkmeta.Cluster {
	s.Helper()
	c, err := zkmeta.Read(s.whole.Context(), s.session)
	s.check(err)
	return c
}

func (s *stage) tree() *zkmeta.Tree {
	s.Helper()
	tree, err := zkmeta.Copy(s.ctx, s.session, zkmeta.KafkaRoots())
	s.check(err)
	return tree
}

// changesSince lists the differences from an earlier tree; with all, also those of versions.
func (s *stage) changesSince(before *zkmeta.Tree, all bool) (changes []string) {
	for _, d := range snapshot.Diff(before, s.tree(), all) {
		changes = append(changes, d.About+" "+d.Field)
	}
	return changes
}

// write changes a znode without the checks of the tools.
func (s *stage) write(op zkpaths.WriteOp, path string, data []byte) {
	s.Helper()
	out, err := s.session.Transact(s.ctx, []zkpaths.Write{{Op: op, Path: path, Data: data, Version: zkpaths.AnyVersion}})
	s.check(err)
	s.check(out[0].Error(path))
}

func (s *stage) command(zk, words string) *exec.Cmd {
	cmd := exec.CommandContext(s.ctx, binary, append(strings.Fields(words), "--zookeeper", zk)...)
	cmd.Env = []string{"ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS=40000"}
	return cmd
}

// spawn starts a command of ours in the background.
func (s *stage) spawn(zk, words string) *testenv.Process {
	return testenv.Start(s.whole, words, s.command(zk, words))
}

func (s *stage) awaitOutput(p *testenv.Process, text string) {
	s.Helper()
	s.await(text, func() bool { return strings.Contains(p.Output(), text) })
}

// tool runs a command to its end and returns all that it prints.
func (s *stage) tool(words string) (string, int) {
	cmd := s.command(s.zk, words)
	out, err := cmd.CombinedOutput()
	s.Logf("%s (%v):\n%s", words, err, out)
	return string(out), cmd.ProcessState.ExitCode()
}

func (s *stage) expectTool(words string, exit int, text string) {
	s.Helper()
	if out, code := s.tool(words); code != exit || !strings.Contains(out, text) {
		s.Errorf("%s: exit code %d, want %d and %q", words, code, exit, text)
	}
}

// awaitPhase runs status until it names the phase, since a starved JVM can miss a pulse.
func (s *stage) awaitPhase(want phase.Phase, exit int) {
	s.Helper()
	var cmd *exec.Cmd
	s.await("the phase "+string(want), func() bool {
		cmd = s.command(s.zk, "status -o json")
		out, _ := cmd.Output() // the exit code is checked below
		var got struct{ Migration struct{ Phase phase.Phase } }
		return json.Unmarshal(out, &got) == nil && got.Migration.Phase == want
	})
	s.equal("the exit code of status", cmd.ProcessState.ExitCode(), exit)
}
