package kraft

import (
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestInterferenceWithDualWrite(t *testing.T) {
	krafttest.Full(t)
	s := newStage(t, krafttest.Base())
	s.startKRaft()
	s.step("M-032", s.claimBeforeWrite)
	s.step("M-022", func() {
		ours := s.candidate(s.zk)
		defer ours.Kill()
		s.awaitOutput(ours, "Standing by")
		s.write(zkpaths.Delete, zkpaths.Controller, nil)
		s.awaitOutput(ours, "phase=split")
		s.awaitPhase(phase.Split, 1)
		s.createTopic("early")
		s.await("a write without /controller", func() bool { return s.cluster().Topic("early") != nil })
		s.awaitPulse()
		s.equal("/controller", s.cluster().Controller.Status, zkmeta.Missing)
		s.equal("/controller_epoch", s.cluster().ControllerEpoch.Payload, 6)
	})
	s.step("M-023", func() {
		s.write(zkpaths.Set, zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(7))
		s.write(zkpaths.CreateEphemeral, zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 1, KRaftEpoch: zkpaths.NoKRaftEpoch}))
		s.createTopic("late")
		_, err := s.kc.AwaitEntry(s.ctx, "Controller epoch zkVersion check fails", 1)
		s.check(err)
		s.awaitPhase(phase.Split, 1)
		s.equal("the topic is in ZooKeeper", s.cluster().Topic("late") != nil, false)
		s.restartKRaft(nil)
		s.awaitDualWrite()
		s.equal("the topic is in ZooKeeper", s.cluster().Topic("late") != nil, true)
		s.awaitPhase(phase.DualWrite, 0)
	})
	s.step("M-031", func() { s.stickOnTopicWithoutID()() })
	s.step("M-007", func() {
		s.kc.Kill()
		s.awaitPhase(phase.Silent, 0)
		before := s.cluster()
		s.restartKRaft(map[string]string{"zookeeper.metadata.migration.enable": ""})
		_, err := s.kc.AwaitEntry(s.ctx, "POST_MIGRATION", 1)
		s.check(err)
		s.awaitPhase(phase.Silent, 0)
		s.equal("/controller", s.cluster().Controller, before.Controller)
		s.equal("/migration", s.cluster().Migration, before.Migration)
	})
}

// claimBeforeWrite holds back the transaction of a tool until the KRaft controller has taken over.
func (s *stage) claimBeforeWrite() {
	tap := treetest.NewTap(s, s.zk)
	claimed := make(chan struct{})
	release := sync.OnceFunc(func() { close(claimed) })
	defer release()
	tap.Before(func(op int32) {
		if op == zkwire.OpMulti {
			<-claimed
		}
	})
	tool := s.spawn(tap.Addr, "topics create --topic raced --partitions 1 --replication-factor 1 --timeout 2m")
	s.await("the transaction", func() bool { return tap.Take()[zkwire.OpMulti] > 0 })
	s.register()
	s.awaitDualWrite()
	before := s.tree()
	release()
	<-tool.Exited
	s.equal("the tool", tool.Cmd.ProcessState, "exit status 4")
	s.equal("it names the KRaft controller", strings.Contains(tool.Output(), kraftRefusal), true)
	s.equal("changes", s.changesSince(before, true), "[]")
}

// stickOnTopicWithoutID makes a failover get stuck, and returns the repair.
func (s *stage) stickOnTopicWithoutID() (repair func()) {
	s.write(zkpaths.Create, zkpaths.TopicPath("plain"), []byte(`{"version":2,"partitions":{"0":[1]}}`))
	s.restartKRaft(nil)
	s.awaitStuck(kraftprocess.SyncKRaftToZK, "Error in topic consumer")
	return func() {
		s.write(zkpaths.Delete, zkpaths.TopicPath("plain"), nil)
		s.awaitDualWrite()
	}
}

func TestRestartsAfterDamage(t *testing.T) {
	krafttest.Full(t)
	s := newStage(t, krafttest.Named("quota-malformed").Tree())
	s.startKRaft()
	s.register()
	s.step("M-020 copying", func() {
		s.await("the end of the KRaft controller", func() bool { return s.kc.Err() != nil })
		s.awaitPhase(phase.Copying, 0)
	})
	s.step("M-044", func() {
		s.expectTool("zk set --force "+krafttest.UserPath+` {"version":1,"config":{"producer_byte_rate":"1024"}}`, 0, "set")
		s.restartKRaft(nil)
		s.awaitDualWrite()
		s.equal("topics", s.cluster().Children[zkpaths.BrokerTopics], "[log pay]")
	})
	s.step("M-034", func() {
		s.configure(kmsg.ConfigResourceTypeClientMetrics, "all", "interval.ms", "60000")
		s.restartKRaft(nil)
		s.awaitStuck(kraftprocess.SyncKRaftToZK, "Unknown config resource type")
		s.awaitPhase(phase.Silent, 0)
	})
}

func TestSecondAttempt(t *testing.T) {
	krafttest.Full(t)
	g := krafttest.Base()
	g.Set(zkpaths.ACLChanges, nil)
	g.Set(zkpaths.ACLs+"/Topic", nil)
	s := newStage(t, g)
	before := s.cluster()
	s.startKRaft("authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS")
	s.register()
	s.step("M-001", func() { s.migrated(before) })
	s.step("an ACL and its notification", s.createACL)
	s.kc.Kill()
	s.step("M-024", func() {
		// The cluster has an ACL by now, so a controller without an authorizer would stay on standby.
		config := filepath.Join(t.TempDir(), "controller.properties")
		s.check(os.WriteFile(config, []byte("authorizer.class.name=kafka.security.authorizer.AclAuthorizer\nsuper.users=User:ANONYMOUS\n"), 0o600))
		ours := s.candidate(s.zk, "--config", config)
		s.expectTool("zk delete /controller --force", 0, "phase silent")
		s.awaitOutput(ours, "phase=rolled-back")
		s.equal("the controller", s.cluster().Controller.Payload.Broker, candidateID)
		s.awaitPhase(phase.RolledBack, 1)
	})
	s.step("M-020 prepared after a rollback", func() {
		s.expectTool("zk delete /migration", 0, "phase rolled-back")
		s.startKRaft()
		s.awaitPhase(phase.Prepared, 0)
		s.register()
		s.awaitDualWrite()
		s.equal("topics", s.cluster().Children[zkpaths.BrokerTopics], "[log pay]")
	})
	s.step("M-033", func() {
		s.write(zkpaths.Delete, zkpaths.Migration, nil)
		s.createTopic("lost")
		s.awaitPhase(phase.HalfCleared, 1)
		s.restartKRaft(nil)
		_, err := s.kc.Await(s.ctx, func(st kraftprocess.Status) bool {
			_, gaveUp := st.Find("indicates an active migration, but the ZK state does not")
			return gaveUp && st.State == kraftprocess.Inactive
		})
		s.check(err)
		s.awaitPhase(phase.HalfCleared, 1)
		s.equal("the topic is in ZooKeeper", s.cluster().Topic("lost") != nil, false)
	})
}

func (s *stage) createACL() {
	resp := s.ask(&kmsg.CreateACLsRequest{Creations: []kmsg.CreateACLsRequestCreation{{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "pay",
		ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:alice", Host: "*",
		Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}}}, 2).(*kmsg.CreateACLsResponse)
	s.equal("CreateAcls", resp.Results[0].ErrorCode, 0)
	s.await("a notification after the ACL", func() bool {
		nodes, err := s.session.Read(s.ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.ACLs + "/Topic/pay"},
			{Op: zkpaths.GetData, Path: zkpaths.ACLChanges + "/acl_changes_0000000000"}})
		s.check(err)
		return nodes[0].Code == zkpaths.OK && nodes[1].Stat.Czxid > nodes[0].Stat.Czxid
	})
}

func TestZnodeNearTheLimitEndsDualWrite(t *testing.T) {
	krafttest.Full(t)
	s := newStage(t, krafttest.Named("znode-near-limit").Tree())
	s.startKRaft()
	s.register()
	s.step("M-053", func() {
		s.awaitDualWrite()
		before := s.tree()
		s.configure(kmsg.ConfigResourceTypeBroker, "1", "log.cleaner.threads", "3")
		s.createTopic("later")
		_, err := s.kc.AwaitEntry(s.ctx, "Waiting until connected", 3)
		s.check(err)
		s.awaitPhase(phase.Silent, 0)
		s.equal("changes", s.changesSince(before, true), "[]")
	})
}

func TestEarlierClaimBlocksANewQuorum(t *testing.T) {
	krafttest.Full(t)
	s := newStage(t, krafttest.Named("kraft-controller-left-over").Tree())
	before := s.cluster()
	s.startKRaft()
	s.register()
	s.step("M-054", func() {
		s.awaitStuck(kraftprocess.BecomeController, "Cannot register KRaft controller")
		s.equal("/controller", s.cluster().Controller, before.Controller)
	})
}
