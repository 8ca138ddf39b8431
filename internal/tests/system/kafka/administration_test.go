package kafka

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/zkcontroller/zkcontroller/internal/tests/samereply"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// administered is one broker of Kafka, with an authorizer and a second listener for
// SCRAM, under our controller.
type administered struct {
	zk, controller, broker, sasl string
	admin                        *kadm.Client
}

func noError(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func freeAddress(t *testing.T) string {
	return fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
}

func patiently(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	t.Cleanup(cancel)
	return ctx
}

func clientWith(t *testing.T, seed string, opts ...kgo.Opt) *kgo.Client {
	cl, err := kgo.NewClient(append(opts, kgo.SeedBrokers(seed), kgo.RetryTimeout(patience), kgo.MetadataMinAge(100*time.Millisecond))...)
	noError(t, err)
	t.Cleanup(cl.Close)
	return cl
}

func startAdministered(t *testing.T) administered {
	testenv.Require(t, testenv.Kafka)
	a := administered{zk: testenv.ZooKeeper(t, testenv.On(testenv.Embedded)).Addr(), controller: freeAddress(t), broker: freeAddress(t), sasl: freeAddress(t)}
	// The controller has no authorizer, so that it forwards requests for the broker to check.
	c := program.Start(t, "controller", "run", "--zookeeper", a.zk, "--broker-id", "900", "--listener", "PLAINTEXT://"+a.controller, "--allow-unsafe")
	testenv.Eventually(t, "controller elected", func() bool { return c.Printed("msg=ready") })
	b := startKafka(t, "3.9.1", a.zk, 1, map[string]string{
		"listeners": "PLAINTEXT://" + a.broker + ",SASL_PLAINTEXT://" + a.sasl, "sasl.enabled.mechanisms": "SCRAM-SHA-512",
		"listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;",

		"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "allow.everyone.if.no.acl.found": "true",
		"transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "transaction.state.log.num.partitions": "2",
		"num.partitions": "3", "message.max.bytes": "777777", "zookeeper.session.timeout.ms": "30000",
	})
	testenv.Eventually(t, "broker started", func() bool { return b.Printed("[KafkaServer id=1] started") })
	awaitAnswer(t, a.broker, kmsg.NewPtrMetadataRequest(), 8, `"ControllerID":900`)
	a.admin = kadm.NewClient(kafkaClient(t, a.controller))
	return a
}

// awaitAnswer asks one node until its answer contains want.
func awaitAnswer(t *testing.T, addr string, req kmsg.Request, version int16, want string) {
	t.Helper()
	testenv.Eventually(t, kmsg.NameForKey(req.Key())+" has "+want, func() bool {
		got, err := samereply.Ask(patiently(t), addr, req, version)
		return err == nil && strings.Contains(got, want)
	})
}

func transactionCoordinator() kmsg.Request {
	return &kmsg.FindCoordinatorRequest{CoordinatorType: 1, CoordinatorKey: "payments"}
}

// What works under Kafka's own controller works under ours, whichever node a client
// picks. See testdata/clients/README.md.
func TestAdministrationBesideKafka(t *testing.T) {
	a := startAdministered(t)
	t.Run("topics are created for a client that asks only the controller", func(t *testing.T) {
		awaitAnswer(t, a.controller, transactionCoordinator(), 3, `"NodeID":1,`)
		req := &kmsg.MetadataRequest{AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: new("asked-for")}}}
		awaitAnswer(t, a.controller, req, 8, `"Partition":2`)
	})
	a.client(t, "franz-go", a.franz)
	a.client(t, "java", a.javaTools)
	a.client(t, "confluent", a.library("users acls configs transaction"))
	a.client(t, "kafka-python", a.library("users acls configs transaction"))
	a.client(t, "sarama", a.library("users acls quotas configs transaction"))
	a.client(t, "kafkajs", a.library("acls configs transaction"))
	t.Run("both nodes answer alike", func(t *testing.T) {
		diffs, err := samereply.Compare(patiently(t), samereply.Node{Name: "Kafka", Addr: a.broker}, samereply.Node{Name: "ours", Addr: a.controller}, samereply.Questions("asked-for"))
		noError(t, err)
		for _, d := range diffs {
			t.Error(d)
		}
	})
	t.Run("an emulated broker joins", a.emulatedJoins)
	t.Run("ACLs hold for passwords", a.lockedOut)
}

// client returns a client a topic of its name, and reads the record that it committed there.
func (a administered) client(t *testing.T, name string, run func(t *testing.T, name string)) {
	t.Run(name, func(t *testing.T) {
		created, err := a.admin.CreateTopic(patiently(t), 1, 1, nil, name)
		noError(t, err)
		if c := created.Configs["max.message.bytes"]; len(created.Configs) != 36 || c.MaybeValue() != "777777" {
			t.Errorf("%d configurations of the new topic, max.message.bytes=%s", len(created.Configs), c.MaybeValue())
		}
		awaitAnswer(t, a.broker, kmsg.NewPtrMetadataRequest(), 8, `"Topic":"`+name+`"`)
		run(t, name)
		got := clientWith(t, a.controller, kgo.ConsumeTopics(name), kgo.FetchIsolationLevel(kgo.ReadCommitted())).PollFetches(patiently(t))
		if records := got.Records(); len(records) != 1 || !records[0].Attrs.IsTransactional() {
			t.Errorf("committed records: %v, %v", records, got.Err())
		}
	})
}

func (a administered) library(steps string) func(*testing.T, string) {
	return func(t *testing.T, name string) {
		argv := append(testenv.ClientProgram(t, name+"-admin"), a.controller)
		out, err := exec.CommandContext(patiently(t), argv[0], argv[1:]...).CombinedOutput()
		for _, step := range strings.Fields(steps) {
			if err != nil || !strings.Contains(string(out), "ok "+step+"\n") {
				t.Fatalf("%v; want the steps %s in\n%s", err, steps, out)
			}
		}
	}
}

func (a administered) setPassword(t *testing.T, user, password string) error {
	got, err := a.admin.AlterUserSCRAMs(patiently(t), nil, []kadm.UpsertSCRAM{{User: user, Mechanism: kadm.ScramSha512, Iterations: 4096, Password: password}})
	return errors.Join(err, got.Error())
}

func (a administered) logsIn(t *testing.T, user, password string) bool {
	return clientWith(t, a.sasl, kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism())).Ping(patiently(t)) == nil
}

func commitOne(t *testing.T, seed, topic string) {
	ctx, cl := patiently(t), clientWith(t, seed, kgo.TransactionalID(topic))
	noError(t, cl.BeginTransaction(), cl.ProduceSync(ctx, &kgo.Record{Topic: topic, Value: []byte("paid")}).FirstErr(), cl.EndTransaction(ctx, kgo.TryCommit))
}

func (a administered) franz(t *testing.T, name string) {
	ctx := patiently(t)
	for _, password := range []string{"old", "new"} {
		noError(t, a.setPassword(t, "alice", password))
		testenv.Eventually(t, "the broker takes the "+password+" password", func() bool { return a.logsIn(t, "alice", password) })
	}
	if a.logsIn(t, "alice", "old") {
		t.Error("the old password still works")
	}
	acl := kadm.NewACLs().Topics("locked").ResourcePatternType(kadm.ACLPatternLiteral).Allow("User:alice").AllowHosts("*").Operations(kadm.OpRead)
	_, err := a.admin.CreateACLs(ctx, acl)
	noError(t, err)
	if got, err := a.admin.DescribeACLs(ctx, acl); err != nil || len(got[0].Described) != 1 {
		t.Errorf("ACLs: %+v, %v", got, err)
	}
	_, err = a.admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{Entity: kadm.ClientQuotaEntity{{Type: "user", Name: new("alice")}},
		Ops: []kadm.AlterClientQuotaOp{{Key: "request_percentage", Value: 50}}}})
	noError(t, err)
	if got, err := a.admin.DescribeClientQuotas(ctx, false, nil); err != nil || len(got) != 1 || got[0].Values[0].Value != 50 {
		t.Errorf("quotas: %+v, %v", got, err)
	}
	altered, err := a.admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("3600000")}}, name)
	noError(t, err)
	if got, err := a.admin.DescribeTopicConfigs(ctx, name); err != nil || altered[0].Err != nil || len(got[0].Configs) != 36 {
		t.Errorf("configurations: %+v, %+v, %v", altered, got, err)
	}
	commitOne(t, a.controller, name)
}

func (a administered) javaTools(t *testing.T, name string) {
	const aclTool = "kafka.admin.AclCommand"
	k := startTools(t, a.controller).on(t)
	for _, c := range []struct{ kind, name, config, shown string }{
		{"users", name, "SCRAM-SHA-512=[password=secret]", "SCRAM-SHA-512=iterations=4096"},
		{"users", name, "producer_byte_rate=1024", "producer_byte_rate=1024"},
		{"topics", name, "retention.ms=3600000", "retention.ms=3600000"},
		{"broker-loggers", "900", "root=WARN", "root=WARN"},
	} {
		k.once([]string{"Completed updating"}, configTool, "--alter", "--entity-type", c.kind, "--entity-name", c.name, "--add-config", c.config)
		k.once([]string{c.shown}, configTool, "--describe", "--entity-type", c.kind, "--entity-name", c.name)
	}
	testenv.Eventually(t, "the broker takes the password", func() bool { return a.logsIn(t, name, "secret") })
	k.once([]string{"Adding ACLs"}, aclTool, "--add", "--allow-principal", "User:java", "--operation", "Read", "--topic", "locked")
	k.once([]string{"principal=User:java"}, aclTool, "--list")
	k.once([]string{"1 records sent"}, loadTool, "--topic", name, "--num-records", "1", "--record-size", "4", "--throughput", "-1",
		"--transactional-id", name, "--transaction-duration-ms", "1000")
}

// An emulated broker leaves the real broker's transactions working, and answers for
// users and quotas as that one does.
func (a administered) emulatedJoins(t *testing.T) {
	b := startBroker(t, a.zk, 2, false)
	awaitAnswer(t, b.addr, transactionCoordinator(), 3, `"NodeID":1,`)
	commitOne(t, b.addr, "asked-for")
	var questions []samereply.Question
	for _, q := range samereply.Questions("asked-for") {
		if key := kmsg.Key(q.Build().Key()); key >= kmsg.DescribeClientQuotas && key <= kmsg.DescribeUserSCRAMCredentials {
			questions = append(questions, q)
		}
	}
	diffs, err := samereply.Compare(patiently(t), samereply.Node{Name: "Kafka", Addr: a.broker}, samereply.Node{Name: "emulated", Addr: b.addr}, questions)
	noError(t, err)
	for _, d := range diffs {
		t.Error(d)
	}
	b.Stop(patience)
	awaitBrokers(t, a.zk, 1)
}

// Once the cluster has ACLs that leave out Alter, the controller sets no password.
func (a administered) lockedOut(t *testing.T) {
	req := &kmsg.CreateACLsRequest{}
	for _, op := range []kmsg.ACLOperation{kmsg.ACLOperationClusterAction, kmsg.ACLOperationDescribe} {
		req.Creations = append(req.Creations, kmsg.CreateACLsRequestCreation{ResourceType: kmsg.ACLResourceTypeCluster, ResourceName: "kafka-cluster",
			ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral, Principal: "User:ANONYMOUS", Host: "*", Operation: op, PermissionType: kmsg.ACLPermissionTypeAllow})
	}
	awaitAnswer(t, a.controller, req, 2, `"ErrorCode":0`)
	if err := a.setPassword(t, "alice", "other"); !errors.Is(err, kerr.ClusterAuthorizationFailed) {
		t.Errorf("a password was set against the ACLs: %v", err)
	}
}
