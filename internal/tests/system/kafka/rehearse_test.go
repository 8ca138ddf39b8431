package kafka

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"path/filepath"
	"slices"
	"testing"

	zkclient "github.com/go-zookeeper/zk"
	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Each change is rehearsed and then made. The live tree must become the one that
// --after saved. Broker 11 is the controller and holds replicas.
func TestRehearsalsComeTrue(t *testing.T) {
	requireOurs(t)
	t.Parallel()
	for _, controller := range []string{"Kafka 3.9.1", "ours"} {
		t.Run(controller, func(t *testing.T) {
			s := startStage(t, controller == "ours")
			s.changeTopics()
			s.changeBrokers()
		})
	}
}

func (s *stage) changeTopics() {
	s.reassign("move the leader's replica", "pay", 0, "12,13,14")
	s.reassign("move a replica to the controller", "log", 1, "13,11")
	s.reassign("raise the replication factor", "log", 0, "11,12,13")
	s.reassign("lower the replication factor", "pay", 1, "13,11")
	s.reassign("reorder replicas", "log", 0, "12,11,13")
	elect := []string{"elect", "preferred", "--all-topic-partitions"}
	s.change("elect preferred leaders", elect, s.byRequest(elect...))
	plan := s.plan("pay", 1, "11,14")
	s.change("move by znode", []string{"reassign", plan, "--by-znode"}, func() { program.Must(s.t, "reassign", "execute", plan, "--zookeeper", s.zk) })
	s.change("add partitions", []string{"grow", "--topic=pay", "--partitions=4"}, s.byRequest("topics", "alter", "--topic=pay", "--partitions=4"))
	s.change("delete a topic", []string{"delete", "--topic=old"}, s.byRequest("topics", "delete", "--topic=old"))

	s.fault(14, "pause")
	plan = s.plan("log", 1, "13,14")
	s.change("start a move that waits", []string{"reassign", plan, "--catch-up=none"}, s.byRequest("reassign", "execute", plan))
	s.change("fail over during the move", []string{"failover"}, func() {
		if err := s.conn.Delete(zkpaths.Controller, -1); err != nil {
			s.t.Fatal(err)
		}
	})
	s.change("cancel the move", []string{"cancel", plan}, s.byRequest("reassign", "cancel", plan))
	s.fault(14, "resume")
}

func (s *stage) changeBrokers() {
	s.change("restart a broker", []string{"restart", "13"}, func() {
		s.brokers[13].Stop(patience)
		s.awaitKnown(3)
		s.brokers[13].again(s.t)
	})
	s.change("stop a broker", []string{"stop", "12"}, func() { s.brokers[12].Stop(patience) })
	s.change("lose the last in-sync replica", []string{"kill", "14"}, func() { s.fault(14, "kill") })

	s.awaitKnown(2)
	s.brokers[12].again(s.t)
	testenv.Eventually(s.t, "only risk-0 lacks broker 12", func() bool {
		topics, err := kmsg.NewPtrMetadataRequest().RequestWith(s.t.Context(), s.client.SeedBrokers()[0])
		return err == nil && !slices.ContainsFunc(topics.Topics, func(topic kmsg.MetadataResponseTopic) bool {
			return *topic.Topic != "risk" && slices.ContainsFunc(topic.Partitions, func(p kmsg.MetadataResponseTopicPartition) bool {
				return slices.Contains(p.Replicas, 12) && !slices.Contains(p.ISR, 12)
			})
		})
	})
	elect := []string{"elect", "unclean", "--topic=risk", "--partition=0"}
	s.change("elect an unclean leader", elect, s.byRequest(elect...))
	s.change("delete while a broker is down", []string{"delete", "--topic=risk", "--by-znode"}, func() { program.Must(s.t, "topics", "delete", "--topic=risk", "--zookeeper", s.zk) })
}

// stage is a cluster of the brokers 11 to 14.
type stage struct {
	t             *testing.T
	zk, bootstrap string
	brokers       map[int]*ourBroker
	conn          *zkclient.Conn
	client        *kgo.Client
}

func startStage(t *testing.T, ours bool) *stage {
	s := &stage{t: t, zk: testenv.ZooKeeper(t, testenv.WithKey("maxSessionTimeout", "60000")).Addr(), brokers: map[int]*ourBroker{}}
	// No timer may change a leader or an ISR.
	settings := map[string]string{"inter.broker.protocol.version": "3.9", "auto.leader.rebalance.enable": "false",
		"replica.lag.time.max.ms": "600000", "zookeeper.session.timeout.ms": "60000", "replica.fetch.backoff.ms": "50", "replica.fetch.wait.max.ms": "100"}
	var lines []string
	for key, value := range settings {
		lines = append(lines, key+"="+value)
	}
	if ours {
		s.bootstrap = startBroker(t, s.zk, 11, true, lines...).addr
	} else {
		s.bootstrap = startKafka(t, "3.9.1", s.zk, 11, settings).addr
	}
	awaitBrokers(t, s.zk, 11)
	for id := 12; id <= 14; id++ {
		s.brokers[id] = startBroker(t, s.zk, id, false, lines...)
	}
	awaitBrokers(t, s.zk, 11, 12, 13, 14)
	s.conn, s.client = dialZooKeeper(t, s.zk), kafkaClient(t, s.bootstrap)
	s.awaitKnown(4)
	for name, replicas := range map[string][][]int32{"pay": {{11, 12, 13}, {12, 13, 11}}, "log": {{11, 12}, {13, 14}}, "old": {{11, 13}}, "risk": {{14, 12}}} {
		createOn(t.Context(), t, s.client, name, nil, replicas...)
	}
	awaitHealthy(t, s.zk, 6)
	produceSome(t.Context(), t, s.client, "pay")
	produceSome(t.Context(), t, s.client, "log")
	return s
}

func (s *stage) awaitKnown(brokers int) {
	testenv.Eventually(s.t, fmt.Sprintf("the controller knows %d brokers", brokers), func() bool {
		known, err := kmsg.NewPtrMetadataRequest().RequestWith(s.t.Context(), s.client.SeedBrokers()[0])
		return err == nil && len(known.Brokers) == brokers
	})
}

func (s *stage) fault(broker int, op string) {
	if err := s.brokers[broker].fault(map[string]any{"op": op}); err != nil {
		s.t.Fatal(err)
	}
}

// plan writes a reassignment file and returns the flag that names it.
func (s *stage) plan(topic string, partition int, replicas string) string {
	name := filepath.Join(s.t.TempDir(), "plan.json")
	write(s.t, name, fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":%d,"replicas":[%s]}]}`, topic, partition, replicas))
	return "--reassignment-json-file=" + name
}

func (s *stage) byRequest(args ...string) func() {
	return func() { program.Must(s.t, append(args, "--bootstrap-server", s.bootstrap)...) }
}

func (s *stage) reassign(name, topic string, partition int, replicas string) {
	plan := s.plan(topic, partition, replicas)
	s.change(name, []string{"reassign", plan}, s.byRequest("reassign", "execute", plan))
}

// drain waits until the controller has handled the events in its queue.
func (s *stage) drain() {
	if _, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(s.t.Context(), s.client); err != nil {
		s.t.Fatal(err)
	}
}

// change rehearses, calls carryOut, and waits for the predicted tree.
func (s *stage) change(name string, rehearse []string, carryOut func()) {
	t, file, before := s.t, filepath.Join(s.t.TempDir(), "after.jsonl"), s.live()
	out, code := program.Run(t, slices.Concat([]string{"rehearse"}, rehearse, []string{"--zookeeper", s.zk, "--inter-broker-protocol-version=3.9", "--after", file})...)
	after, _, err := snapshot.Open(file)
	if code > 1 || err != nil {
		t.Fatalf("%s: exit code %d, %v\n%s", name, code, err, out)
	}
	want := map[string]znodeView{}
	for z := range after.Below("/") {
		want[z.Path] = viewOf(z.Data, z.Stat.Version, z.Stat.EphemeralOwner)
	}
	if rehearse[0] != "failover" {
		undoElection(want, before[zkpaths.ControllerEpoch])
	}
	if cmp.Equal(before, want) {
		t.Fatalf("%s: the rehearsal changed nothing\n%s", name, out)
	}
	carryOut()
	var diff string
	defer func() {
		if diff != "" {
			t.Errorf("%s (-predicted +live):\n%s", name, diff)
		}
	}()
	asPredicted := func() bool {
		diff = cmp.Diff(want, s.live())
		return diff == ""
	}
	testenv.Eventually(t, "as predicted: "+name, asPredicted)
	s.drain() // the tree must not just pass through the prediction
	// The first reading is not atomic, and may have missed a deletion note, which stays until the broker answers.
	testenv.Eventually(t, "still as predicted: "+name, asPredicted)
}

// undoElection takes back the one controller epoch that electing the rehearsal's
// own controller has cost.
func undoElection(nodes map[string]znodeView, epoch znodeView) {
	raised := epoch.Payload.(float64) + 1
	if nodes[zkpaths.ControllerEpoch].Payload == raised {
		nodes[zkpaths.ControllerEpoch] = epoch
	}
	for _, n := range nodes {
		if state, _ := n.Payload.(map[string]any); state["controller_epoch"] == raised {
			state["controller_epoch"] = epoch.Payload
		}
	}
}

// znodeView is what is compared of a znode: all but zxids, session ids and times.
type znodeView struct {
	Payload   any // decoded if it is JSON, since Kafka orders keys by their hash
	Version   int32
	Ephemeral bool
}

func viewOf(data []byte, version int32, owner int64) znodeView {
	v := znodeView{Version: version, Ephemeral: owner != 0}
	if json.Unmarshal(data, &v.Payload) != nil {
		v.Payload = data
	}
	if node, ok := v.Payload.(map[string]any); ok && v.Ephemeral {
		delete(node, "timestamp")
	}
	return v
}

// live reads the tree with another client than the program's.
func (s *stage) live() map[string]znodeView {
	nodes := map[string]znodeView{}
	for queue := []string{"/"}; len(queue) > 0; queue = queue[1:] {
		var names []string
		data, stat, err := s.conn.Get(queue[0])
		if err == nil && stat.NumChildren > 0 {
			names, _, err = s.conn.Children(queue[0])
		}
		if errors.Is(err, zkclient.ErrNoNode) {
			continue
		} else if err != nil {
			s.t.Fatal(err)
		}
		nodes[queue[0]] = viewOf(data, stat.Version, stat.EphemeralOwner)
		for _, name := range names {
			if child := path.Join(queue[0], name); child != "/zookeeper" && child != zkpaths.Consumers { // no snapshot has them by default
				queue = append(queue, child)
			}
		}
	}
	delete(nodes, "/")
	return nodes
}
