package kraft

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

func (l *checkLab) verdicts(n int, args []string) (verdicts []string) {
	for line := range strings.Lines(l.java(append([]string{l.source("Judge")}, args...)...).succeeds()) {
		if verdict, ok := strings.CutPrefix(line, "verdict: "); ok {
			verdicts = append(verdicts, verdict)
		}
	}
	if len(verdicts) != n {
		l.Fatalf("%d verdicts, want %d", len(verdicts), n)
	}
	return verdicts
}

func TestCheckFilesAgainstKafka(t *testing.T) {
	l, cases, args := newCheckLab(t, zkmeta.NewTree()), krafttest.FileCases(), []string{"files"}
	for i, c := range cases {
		args = append(args, l.write(fmt.Sprint(i), c.Text))
	}
	for i, got := range l.verdicts(len(cases), args) {
		t.Run("M-051 "+cases[i].Name, func(t *testing.T) {
			if want := cmp.Or(cases[i].Refusal, "accepted"); !strings.Contains(got, want) {
				t.Errorf("Kafka says %q, want %q", got, want)
			}
		})
	}
}

func TestCheckPayloadsAgainstKafka(t *testing.T) {
	l, cases, args := newCheckLab(t, zkmeta.NewTree()), krafttest.Payloads(), []string{"trees", krafttest.EncoderSecret}
	for _, p := range cases {
		args = append(args, treetest.Serve(t, p.Tree().Tree))
	}
	for i, got := range l.verdicts(len(cases), args) {
		t.Run(cases[i].Name, func(t *testing.T) {
			if !strings.HasPrefix(got, string(cases[i].Outcome)) {
				t.Errorf("Kafka says %q, want %q", got, cases[i].Outcome)
			}
		})
	}
}

const (
	kafkaStarted  = "Kafka Server started"
	aclAuthorizer = "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"
)

var checkStarts = map[string]func(*checkLab){
	"K-019 writes refused": func(l *checkLab) {
		acl := []zkserver.ACL{{Perms: zkwire.PermRead, Scheme: "world", ID: "anyone"}}
		l.change(zkserver.Op{Kind: zkserver.OpSetACL, Path: krafttest.UserPath, ACL: acl})
		file := l.file("c", krafttest.ControllerFile)
		l.expect("no-auth")
		c := l.startKRaft(file, krafttest.ClusterID).logs(kafkaStarted)
		for id := range kafka.BrokerID(3) {
			l.must(l.register(id + 1))
		}
		c.logs("to SYNC_KRAFT_TO_ZK state").logs("NoAuth")
		c.process.Await("retries", func() bool { return strings.Count(c.process.Output(), "Performing a full metadata sync") > 2 })
	},
	"K-030 below 3.6": func(l *checkLab) {
		file := l.file("c", krafttest.ControllerFile, "inter.broker.protocol.version=3.6-IV0")
		l.expect("version-mismatch")
		l.startKRaft(file, krafttest.ClusterID).diesOf("does not support ZK migrations")
	},
	"K-034 unmapped": func(l *checkLab) {
		file := l.file("b", krafttest.BrokerFile, "broker.id=4", "listener.security.protocol.map")
		l.expect("controller-listener")
		l.java("kafka.Kafka", file).diesOf("SecurityProtocol.CONTROLLER")
	},
	"K-038 AclAuthorizer": func(l *checkLab) {
		file := l.file("c", krafttest.ControllerFile, aclAuthorizer)
		l.expect("authorizer")
		l.startKRaft(file, krafttest.ClusterID).logs(kafkaStarted).stop()
		l.file("c", krafttest.ControllerFile, aclAuthorizer, "zookeeper.connect", "zookeeper.metadata.migration.enable")
		l.java("kafka.Kafka", file).diesOf("AclAuthorizer.configure")
	},
	"K-039 combined": func(l *checkLab) {
		file := l.file("c", krafttest.ControllerFile, "process.roles=broker,controller", "initial.broker.registration.timeout.ms=15000",
			"listeners=PLAINTEXT://"+l.address()+",CONTROLLER://"+l.quorum)
		l.expect("combined-roles")
		l.startKRaft(file, krafttest.ClusterID).diesOf("unable to register with the controller quorum")
	},
	"K-040 one voter without the key": func(l *checkLab) {
		second := l.address()
		base := krafttest.Edit(krafttest.ControllerFile, "controller.quorum.voters=3000@"+l.quorum+",3001@"+second, "controller.quorum.fetch.timeout.ms=600000")
		leader := l.file("c", base)
		follower := l.file("d", base, "node.id=3001", "listeners=CONTROLLER://"+second, "zookeeper.metadata.migration.enable", "controller.quorum.election.timeout.ms=600000")
		l.expect("quorum-not-migrating")
		l.startKRaft(follower, krafttest.ClusterID)
		l.startKRaft(leader, krafttest.ClusterID).logs("Controller 3001 has not enabled zookeeper.metadata.migration.enable")
	},
	"K-041 other id and K-038 no authorizer": func(l *checkLab) {
		file := l.file("c", krafttest.ControllerFile)
		c := l.startKRaft(file, "AAAAAAAAAAAAAAAAAAAAAg").logs(kafkaStarted)
		if err := l.register(1); !errors.Is(err, apierror.InconsistentClusterID) {
			l.Errorf("registration: %v", err)
		}
		acl := kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeTopic, ResourceName: "pay", ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
			Principal: "User:a", Host: "*", Operation: kmsg.ACLOperationRead, PermissionType: kmsg.ACLPermissionTypeAllow}
		resp := l.ask(l.quorum, &kmsg.CreateACLsRequest{Version: 1, Creations: []kmsg.CreateACLsRequestCreation{acl}}).(*kmsg.CreateACLsResponse)
		if resp.Results[0].ErrorCode != kerr.SecurityDisabled.Code {
			l.Errorf("CreateAcls: %+v", resp)
		}
		c.stop()
		remedy := l.expect("cluster-id-mismatch").Findings[0].Remedy[0].Run
		l.must(os.RemoveAll(filepath.Join(l.dir, "c")))
		l.java(strings.Fields(strings.Replace(remedy, "kafka-storage.sh", "kafka.tools.StorageTool", 1))...).succeeds()
		l.expect("")
	},
}

// TestCheckStarts has the consequences that only a running server shows.
func TestCheckStarts(t *testing.T) {
	krafttest.Full(t)
	for _, name := range slices.Sorted(maps.Keys(checkStarts)) {
		t.Run(name, func(t *testing.T) { checkStarts[name](newCheckLab(t, loopbackBase(t))) })
	}
}

// change writes to the tree while no client is connected.
func (l *checkLab) change(op zkserver.Op) {
	op.Version = zkpaths.AnyVersion
	l.server.Look(func(tree *zkserver.Tree) {
		const session = 1
		tree.AddSession(session)
		defer tree.CloseSession(session)
		if code := tree.Write(zkserver.Who{Session: session}, treetest.Mtime, op).Code(); code != zkserver.OK {
			l.Fatalf("%s: %v", op.Path, code)
		}
	})
}

func (l *checkLab) glob(pattern string) []string {
	paths, err := filepath.Glob(filepath.Join(l.dir, pattern))
	l.must(err)
	return paths
}

// expectPolicy appends to a topic's cleanup.policy, and compares what testdata/check/Policy.java saw.
func (l *checkLab) expectPolicy(address, want string) {
	resource := kmsg.IncrementalAlterConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: "pay",
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "cleanup.policy", Op: kmsg.IncrementalAlterConfigOpAppend, Value: new("compact")}}}
	resp := l.ask(address, &kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{resource}})
	if got := *cmp.Or(resp.(*kmsg.IncrementalAlterConfigsResponse).Resources[0].ErrorMessage, new("")); got != "policy saw {cleanup.policy="+want+"}" {
		l.Errorf("got %q, want %q", got, want)
	}
}

const withPolicy = "alter.config.policy.class.name=Policy"

func (l *checkLab) compilePolicy() {
	l.java("com.sun.tools.javac.Main", "-proc:none", "-d", ".", l.source("Policy")).succeeds()
}

// TestCheckRealTree checks the znodes that a secured broker has written: quotas, SCRAM
// credentials, ACLs, a token and an encrypted password.
func TestCheckRealTree(t *testing.T) {
	l := newCheckLab(t, zkmeta.NewTree())
	l.compilePolicy()
	plain, sasl := l.address(), l.address()
	common := []string{"password.encoder.secret=\\u00e9" + krafttest.Secret, "delegation.token.secret.key=" + krafttest.Secret, "super.users=User:admin;User:ANONYMOUS"}
	l.file("c", krafttest.ControllerFile, append(common, "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer")...)
	broker := l.file("b", krafttest.BrokerFile, append(common, aclAuthorizer, withPolicy, "zookeeper.metadata.migration.enable", "controller.listener.names",
		"listeners=PLAINTEXT://"+plain+",SASL://"+sasl, "sasl.enabled.mechanisms=PLAIN", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT",
		"listener.name.sasl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="+krafttest.Secret+";")...)
	b := l.java("kafka.Kafka", broker).logs("[KafkaServer id=1] started")
	l.java(l.source("Populate"), sasl, krafttest.Secret).succeeds()
	l.expect("alter-config-policy")

	t.Log("K-042: a broker's policy sees the operand")
	l.expectPolicy(plain, "compact")

	t.Log("K-037: a restart cures a log that is assigned")
	const metadata = "b/pay-0/partition.metadata"
	l.must(os.Remove(filepath.Join(l.dir, metadata)))
	l.expect("log-without-topic-id alter-config-policy")
	b.stop()
	l.java("kafka.Kafka", broker).process.Await(metadata, func() bool { return l.glob(metadata) != nil })
}

// TestCheckRealBrokers has the consequences that only migrating brokers show.
func TestCheckRealBrokers(t *testing.T) {
	g := krafttest.Large(0, 0) // its controller does nothing, so the deletion stays pending
	krafttest.Topic(g, "pay", treetest.IDs{1}, treetest.IDs{2}, treetest.IDs{3})
	krafttest.Topic(g, "log", treetest.IDs{1})
	g.Controller(9)
	g.Set(zkpaths.DeleteTopicPath("log"), nil)
	l := newCheckLab(t, g.Tree)
	l.compilePolicy()
	for _, dir := range []string{"a/log-0", "b/ghost-0"} {
		l.must(os.MkdirAll(filepath.Join(l.dir, dir), 0o700))
	}
	l.write("a/log-0/partition.metadata", "version: 0\ntopic_id: "+krafttest.TopicID("log").String())
	c := l.startKRaft(l.file("c", krafttest.ControllerFile, withPolicy, "broker.session.timeout.ms=120000"), krafttest.ClusterID)
	base := krafttest.Edit(krafttest.BrokerFile, "broker.heartbeat.interval.ms=200", "initial.broker.registration.timeout.ms=180000")
	a := l.java("kafka.Kafka", l.file("a", base, "log.dirs=a,second", "log.flush.offset.checkpoint.interval.ms=500", "log.initial.task.delay.ms=0",
		"control.plane.listener.name=CP", "listeners=PLAINTEXT://"+l.address()+",CP://"+l.address(),
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CP:PLAINTEXT"))
	b := l.java("kafka.Kafka", l.file("b", base, "broker.id=2"))

	// A broker that is still fenced at the copy gets no full request, so a third one holds the copy back.
	c.logs("broker 1 to unfence has been granted").logs("broker 2 to unfence has been granted")
	l.must(l.register(3))

	t.Log("K-035: a broker with a control plane listener migrates")
	c.logs("to DUAL_WRITE state")

	t.Log("K-037: a broker fails on a stray log without an id")
	b.logs("does not have a topic ID")

	t.Log("K-021: the deleted topic's log is set aside")
	a.process.Await("a stray log", func() bool { return l.glob("a/log-0.*-stray/*.log") != nil })

	t.Log("K-042: a controller's policy sees the resulting value")
	l.expectPolicy(l.quorum, "delete,compact")

	t.Log("K-036: one failed directory stops the broker")
	l.must(os.Rename(filepath.Join(l.dir, "second"), filepath.Join(l.dir, "failed")))
	a.diesOf("during migration mode")
}

// TestCheckRealOutage migrates with a controller that cannot log in to the broker.
func TestCheckRealOutage(t *testing.T) {
	l := newCheckLab(t, zkmeta.NewTree())
	listeners := []string{"inter.broker.listener.name=INTERNAL", "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"}
	plain := l.address()
	settings := append(slices.Clone(listeners), "listeners=PLAINTEXT://"+plain+",INTERNAL://"+l.address(), "num.partitions=6",
		"sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.inter.broker.protocol=PLAIN", "initial.broker.registration.timeout.ms=180000",
		"listener.name.internal.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password="+
			krafttest.Secret+" user_admin="+krafttest.Secret+";")
	controller := l.file("c", krafttest.ControllerFile, listeners...)
	broker := l.file("b", krafttest.BrokerFile, append(slices.Clone(settings), "zookeeper.metadata.migration.enable", "controller.listener.names")...)
	b := l.java("kafka.Kafka", broker).logs("[KafkaServer id=1] started")
	b.process.Await("its controller's first UpdateMetadata", func() bool { return hasMetadata(t.Context(), plain) })

	t.Log("K-046, K-047: the broker's answers stand in for its file")
	l.must(os.Remove(filepath.Join(l.dir, broker)))
	l.expect("broker-login setting-differs", "--probe")
	b.stop()

	t.Log("K-047: /migration grows, and only the broker shows the outage")
	meta, err := os.ReadFile(filepath.Join(l.dir, "b", "meta.properties"))
	l.must(err)
	_, id, _ := strings.Cut(string(meta), "cluster.id=")
	// Another broker is the controller, or this one could send itself metadata before KRaft takes over.
	elsewhere := zkpaths.EncodeController(zkpaths.ControllerNode{Version: 1, Broker: 2})
	out, err := exec.CommandContext(t.Context(), binary, "zk", "create", "-y", "--force", "--zookeeper", l.zk, zkpaths.Controller, string(elsewhere)).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	c := l.startKRaft(controller, strings.Fields(id)[0])
	b = l.java("kafka.Kafka", l.file("b", krafttest.BrokerFile, settings...))
	c.logs("to KRAFT_CONTROLLER_TO_BROKER_COMM state").logs("KafkaServer")
	r := l.check("--probe", "--timeout=30s")
	if text := fmt.Sprint(r.Findings); r.Phase != phase.DualWrite || !strings.Contains(text, "unable to reach the brokers") {
		t.Errorf("%s: %s", r.Phase, text)
	}
	// The controller's log is no proof: it reaches DUAL_WRITE if the broker was still fenced at the end of the copy.
	if b.process.Ended() || hasMetadata(t.Context(), plain) {
		t.Error("the broker must run without metadata")
	}
}
