package kraft

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	candidateID    = 100
	kraftRefusal   = "a KRaft controller (3000) is in charge: it ignores requests in ZooKeeper, and writing one can stop the migration. Use --bootstrap-server"
	reorderingPlan = `{"version":1,"partitions":[{"topic":"pay","partition":0,"replicas":[1,3,2]}]}`
)

// candidate starts our controller.
func (s *stage) candidate(zk string, flags ...string) *testenv.Process {
	// The znodes are made up, so the guard against lost disks would take every replica for lost.
	const command = "run --broker-id %d --inter-broker-protocol-version 3.9 --listener PLAINTEXT://127.0.0.1:%d --guard-lost-disks=false"
	return s.spawn(zk, fmt.Sprintf(command, candidateID, testenv.FreePort(s.whole))+" "+strings.Join(flags, " "))
}

// Our controller hands emulated brokers over to a real KRaft controller and takes them back.
func TestThereAndBack(t *testing.T) {
	g := krafttest.Base()
	g.Delete(zkpaths.Controller)
	g.Delete(zkpaths.BrokerIDs)
	g.Broker(4, "")
	s := newStage(t, g)
	s.spawn(s.zk, "broker --ids 1-3 --profile 3.9 --force") // the tree is made up, so no replica has records
	s.await("the brokers", func() bool { return len(s.cluster().Brokers) == 4 })
	tap := treetest.NewTap(t, s.zk)
	ours := s.candidate(tap.Addr)
	s.awaitOutput(ours, "elected controller")
	s.produce("pay")
	before := s.cluster()
	s.startKRaft()

	s.step("M-008", s.refusedRegistrations)
	s.step("M-003", func() {
		s.register()
		_, err := s.kc.AwaitEntry(s.ctx, "Still waiting for ZK brokers [4]", 1)
		s.check(err)
		s.equal("/controller", s.cluster().Controller, before.Controller)
		s.equal("/migration", s.cluster().Migration.Payload, "{-1 -1 -1 -1}")
		s.awaitPhase(phase.Prepared, 0)
		s.equal("the driver's state", s.kc.Status().State, kraftprocess.WaitForBrokers)
	})
	tap.Take()
	s.join(s.broker(4))
	s.step("M-001", func() { s.migrated(before) })
	s.write(zkpaths.Delete, zkpaths.BrokerPath(4), nil)
	s.step("M-020 dual-write", s.toolsInDualWrite)
	s.step("M-030", s.refusedWrites)
	s.step("M-004", func() {
		for _, change := range s.changes() {
			change()
		}
	})
	s.step("M-005", s.failover)
	s.step("M-021", func() {
		s.awaitOutput(ours, "a KRaft controller (3000, epoch 2) is in charge")
		s.equal("resignations", strings.Count(ours.Output(), "msg=resigned"), 1)
		s.equal("lines about the claim", strings.Count(ours.Output(), "(3000, epoch 1) is in charge: this cluster is migrating. Standing by"), 1)
		sent := tap.Take()
		s.equal("our writes", sent[zkwire.OpMulti]+sent[zkwire.OpSetData]+sent[zkwire.OpCreate]+sent[zkwire.OpDelete], 0)
	})
	s.write(zkpaths.Create, zkpaths.ReassignPartitions, []byte(reorderingPlan))
	s.step("M-006", func() {
		s.kc.Kill()
		s.rollBack()
		s.produce("made")
		s.produce("pay")
		s.await("a healthy cluster", func() bool { _, exit := s.tool("status"); return exit == 0 })
		s.awaitPhase(phase.None, 0)
	})
	s.step("M-026", func() {
		s.await("the move", func() bool { return fmt.Sprint(s.cluster().Topic("pay").Partitions[0].Replicas) == "[1 3 2]" })
		s.equal("warnings", strings.Count(ours.Output(), "s ago, perhaps while a KRaft controller was in charge; it is carried out now"), 1)
	})
}

func (s *stage) produce(topic string) {
	s.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(fmt.Sprint("127.0.0.1:", s.cluster().Broker(1).Payload.Endpoints[0].Port)),
		kgo.UnknownTopicRetries(-1), kgo.MetadataMinAge(100*time.Millisecond), kgo.DisableIdempotentWrite())
	s.check(err)
	defer client.Close()
	s.check(client.ProduceSync(s.ctx, &kgo.Record{Topic: topic, Value: []byte("x")}).FirstErr())
}

func (s *stage) refusedRegistrations() {
	old, internal, diskless := s.broker(1), s.broker(2), s.broker(3)
	old.Level, internal.Endpoints[0].Listener, diskless.Directories = 14, "INTERNAL", nil
	for i, b := range []kraftregistration.Broker{old, internal, diskless} {
		l := s.join(b)
		if err, want := l.Registered(s.ctx), []kafka.ErrorCode{35, 119, 119}[i]; !errors.Is(err, want) {
			s.Errorf("broker %d: got %v, want error code %d", b.ID, err, want)
		}
		l.Close()
	}
}

func (s *stage) migrated(before *zkmeta.Cluster) {
	s.awaitDualWrite()
	c := s.cluster()
	s.equal("the owner of /controller", c.Controller.Stat.EphemeralOwner, 0)
	s.equal("the controller", c.Controller.Payload.Broker, krafttest.ControllerID)
	s.equal("the KRaft epoch", c.Controller.Payload.KRaftEpoch, 1)
	s.equal("/controller_epoch", c.ControllerEpoch.Payload, before.ControllerEpoch.Payload+1)
	s.equal("a positive offset", c.Migration.Payload.MetadataOffset > 0, true)
	s.awaitPulse()
	for _, was := range before.Topics {
		is := c.Topic(was.Name)
		s.equal(was.Name, is.Value, was.Value)
		s.equal("its configuration", is.Config, was.Config)
		for i, p := range was.Partitions {
			s.equal("its state", is.Partitions[i].State, p.State)
		}
	}
}

func (s *stage) toolsInDualWrite() {
	s.awaitPhase(phase.DualWrite, 0)
	for words, text := range map[string]string{"status": "dual write, offset ", "doctor --probe=false -o json": `"findings": []`, "zk delete /controller --force --dry-run": "phase dual-write"} {
		s.await(words+" to see the pulse", func() bool {
			out, exit := s.tool(words)
			if strings.Contains(out, string(phase.Silent)) {
				return false
			}
			s.equal(words+" succeeds and prints "+text, exit == 0 && strings.Contains(out, text), true)
			return true
		})
	}
}

func (s *stage) refusedWrites() {
	plan := filepath.Join(s.TempDir(), "plan.json")
	s.check(os.WriteFile(plan, []byte(reorderingPlan), 0o600))
	before := s.tree()
	for _, words := range []string{
		"topics create --topic new --partitions 1 --replication-factor 1",
		"topics alter --topic log --partitions 3",
		"topics alter --topic pay --config retention.ms=5",
		"topics delete --topic pay",
		"reassign execute --reassignment-json-file " + plan,
		"reassign execute --wait --throttle 5000 --reassignment-json-file " + plan,
		"reassign cancel --all",
		"elect preferred --all-topic-partitions",
		"zk create /admin/delete_topics/pay",
		`zk set /config/topics/pay {"version":1,"config":{}}`,
		"zk delete " + krafttest.UserPath,
	} {
		s.expectTool(words, 4, kraftRefusal)
	}
	s.equal("changes", s.changesSince(before, true), "[]")
}

// changes returns functions that each ask the KRaft controller for a change and wait for it in ZooKeeper.
func (s *stage) changes() []func() {
	made := func(what string, done func(*zkmeta.Topic) bool) {
		s.await(what, func() bool {
			t := s.cluster().Topic("made")
			return t != nil && len(t.Partitions) == 1 && done(t)
		})
	}
	return []func(){func() {
		id := s.createTopic("made")
		made("the topic", func(t *zkmeta.Topic) bool { return t.Payload.ID == id && t.Partitions[0].Leader() == 1 })
		s.equal("the controller epoch of its state", s.cluster().Topic("made").Partitions[0].State.Payload.ControllerEpoch, 1)
	}, func() {
		s.configure(kmsg.ConfigResourceTypeTopic, "made", "retention.ms", "3600000")
		made("the configuration", func(t *zkmeta.Topic) bool { return t.Config.Payload["retention.ms"] == "3600000" })
	}, func() {
		s.ask(&kmsg.AlterPartitionAssignmentsRequest{TimeoutMillis: 60000, Topics: []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "made",
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: []int32{2, 3}}}}}}, 0)
		made("the move", func(t *zkmeta.Topic) bool {
			return slices.Equal(t.Partitions[0].Replicas, treetest.IDs{2, 3}) && t.Partitions[0].Leader() == 2
		})
	}, func() {
		s.ask(&kmsg.DeleteTopicsRequest{TimeoutMillis: 60000, TopicNames: []string{"log"}}, 5)
		s.await("the deletion", func() bool { return s.cluster().Topic("log") == nil })
		s.equal("unusable znodes", s.cluster().Problems, "[]")
	}}
}

// awaitPulse waits until the KRaft controller has finished what it was writing.
func (s *stage) awaitPulse() {
	offset := s.cluster().Migration.Payload.MetadataOffset
	s.await("a later offset", func() bool { return s.cluster().Migration.Payload.MetadataOffset > offset })
}

func (s *stage) failover() {
	s.awaitPulse()
	before, epoch := s.tree(), s.cluster().ControllerEpoch.Payload
	s.restartKRaft(nil)
	s.awaitDualWrite()
	s.equal("the KRaft epoch", s.cluster().Controller.Payload.KRaftEpoch, 2)
	s.equal("/controller_epoch", s.cluster().ControllerEpoch.Payload, epoch+1)
	s.equal("changes", slices.DeleteFunc(s.changesSince(before, false), func(c string) bool { return strings.HasPrefix(c, "controller ") }), "[]")
}

func (s *stage) rollBack() {
	s.write(zkpaths.Delete, zkpaths.Controller, nil)
	s.write(zkpaths.Delete, zkpaths.Migration, nil)
	s.await("our election", func() bool { return s.cluster().Controller.Payload.Broker == candidateID })
}

// M-001, M-004, M-031 and M-006: the time limits of these rows.
func BenchmarkThereAndBack(b *testing.B) {
	worst := map[string]time.Duration{}
	within := func(unit string, limit time.Duration, f func()) {
		start := time.Now()
		f()
		if worst[unit] = max(worst[unit], time.Since(start)); worst[unit] > limit {
			b.Errorf("%s: %v, want at most %v", unit, worst[unit], limit)
		}
	}
	for b.Loop() {
		s := newStage(b, krafttest.Base())
		ours := s.candidate(s.zk)
		within("s/migration", 30*time.Second, func() { s.startKRaft(); s.register(); s.awaitDualWrite() })
		for _, change := range s.changes() {
			within("s/change", 2*time.Second, change)
		}
		within("s/repair", time.Minute, s.stickOnTopicWithoutID())
		s.awaitOutput(ours, "Standing by")
		s.kc.Kill()
		within("s/rollback", time.Second, s.rollBack)
	}
	for unit, took := range worst {
		b.ReportMetric(took.Seconds(), unit)
	}
}
