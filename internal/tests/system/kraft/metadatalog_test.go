package kraft

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftregistration"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/dumptest"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

var rewriteMetadataLogs = flag.Bool("rewrite-metadata-logs", false, "replace the testdata of internal/tools/kraft/metadatalog")

func TestMetadataLog(t *testing.T) {
	krafttest.Full(t)
	t.Run("M-066", func(t *testing.T) {
		seen := map[string]bool{}
		dumptest.Match(t, newLogRecorder(t, "migration").recordMigration(), seen)
		dumptest.Match(t, newLogRecorder(t, "versions").recordVersions(), seen)
		if len(seen) != 25 {
			t.Errorf("the logs have %d of 25 record types: %v", len(seen), seen)
		}
	})
}

// logRecorder makes a real controller write a metadata log, and saves it with its dump.
type logRecorder struct {
	*testing.T
	out  string
	opts kraftprocess.Options
	port int32 // of all brokers; nobody answers
	zk   *zkstore.Session
	kc   *kraftprocess.Controller
}

func newLogRecorder(t *testing.T, name string) *logRecorder {
	r := &logRecorder{T: t, out: t.TempDir(), opts: childOptions(t)}
	if *rewriteMetadataLogs {
		r.out = filepath.Join("../../../tools/kraft/metadatalog/testdata/kafka-3.9.1", name)
		r.must(errors.Join(os.RemoveAll(r.out), os.MkdirAll(r.out, 0o755)))
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	r.must(err)
	r.port = int32(l.Addr().(*net.TCPAddr).Port)
	t.Cleanup(func() { l.Close() })
	return r
}

func (r *logRecorder) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *logRecorder) eventually(try func() error) {
	r.Helper()
	ctx, poll := childContext(r.T), time.Tick(50*time.Millisecond)
	for err := try(); err != nil; err = try() {
		select {
		case <-poll:
		case <-ctx.Done():
			r.Fatal(err)
		}
	}
}

// try fills req from JSON and sends it. Any error code in the response is an error.
func (r *logRecorder) try(req kmsg.Request, body string, args ...any) (kmsg.Response, error) {
	r.Helper()
	r.must(json.Unmarshal(fmt.Appendf(nil, body, args...), req))
	channel := kraftregistration.NewChannel([]string{r.kc.Addr()}, wire.DialOptions{ClientID: "test"})
	defer channel.Close()
	resp, err := channel.Ask(childContext(r.T), req, 0, req.MaxVersion())
	if text, _ := json.Marshal(resp); regexp.MustCompile(`"ErrorCode":[^0]`).Match(text) {
		last, _ := r.kc.Status().LastError()
		err = fmt.Errorf("%T: %s; the controller's last error: %+v", resp, text, last)
	}
	return resp, err
}

func (r *logRecorder) ask(req kmsg.Request, body string, args ...any) {
	r.Helper()
	_, err := r.try(req, body, args...)
	r.must(err)
}

// register registers a broker and returns its epoch.
func (r *logRecorder) register(id int, migrating bool, minLevel, maxLevel int) (epoch int64) {
	r.eventually(func() error {
		resp, err := r.try(kmsg.NewPtrBrokerRegistrationRequest(), `{"BrokerID":%d,"IncarnationID":[%[1]d],"LogDirs":[[%[1]d,1]],
			"ClusterID":%q,"IsMigratingZkBroker":%t,"Listeners":[{"Name":"PLAINTEXT","Host":"127.0.0.1","Port":%d}],
			"Features":[{"Name":"metadata.version","MinSupportedVersion":%d,"MaxSupportedVersion":%d}]}`,
			id, krafttest.ClusterID, migrating, r.port, minLevel, maxLevel)
		if err == nil {
			epoch = resp.(*kmsg.BrokerRegistrationResponse).BrokerEpoch
		} else if r.kc.Err() != nil {
			return nil // the last registration starts the copy, which may end the controller
		}
		return err
	})
	return epoch
}

func (r *logRecorder) heartbeat(id int, epoch int64, fence bool) {
	r.ask(kmsg.NewPtrBrokerHeartbeatRequest(), `{"BrokerID":%d,"BrokerEpoch":%d,"CurrentMetadataOffset":%[2]d,"WantFence":%t}`, id, epoch, fence)
}

func (r *logRecorder) createTopic(name string) {
	r.ask(kmsg.NewPtrCreateTopicsRequest(), `{"Topics":[{"Topic":%q,"NumPartitions":2,"ReplicationFactor":2,
		"Configs":[{"Name":"cleanup.policy","Value":"compact"}]}]}`, name)
}

// tree returns the base tree with every kind of metadata, and a quota that ends the first copy.
func (r *logRecorder) tree() *zkmeta.Tree {
	const (
		scram = "salt=c2FsdA==,stored_key=c3RvcmVk,server_key=c2VydmVy,iterations=4096"
		token = `{"version":%d,"owner":"User%%3Aalice",%s"renewers":["User%%3Ac%%40x","User%%3Ab"],"issueTimestamp":1000,` +
			`"maxTimestamp":4102444800001,"expiryTimestamp":%d,"tokenId":%q}`
	)
	b := krafttest.Base()
	for id := range kafka.BrokerID(3) {
		krafttest.Listen(b, id+1, r.port)
	}
	krafttest.Topic(b, "old", treetest.IDs{1})
	krafttest.Topic(b, "marked", treetest.IDs{1})
	b.Set(zkpaths.DeleteTopicPath("marked"), nil)
	b.State("log", 1, 3, 3)
	for _, c := range [][3]string{
		{"topics/log", "unclean.leader.election.enable", "true"}, {"topics/old", "retention.ms", "1"},
		{"topics/marked", "retention.ms", "2"}, {"topics/ghost", "retention.ms", "3"},
		{"brokers/<default>", "log.cleaner.threads", "2"}, {"brokers/1", krafttest.PasswordKey, krafttest.EncodedPassword()},
		{"users/<default>", "request_percentage", "12.5"}, {"users/alice%40x/clients/<default>", "consumer_byte_rate", "2048"},
		{"users/bob%20b", "SCRAM-SHA-256", scram}, {"users/carol", "SCRAM-SHA-512", scram},
		{"clients/app", "producer_byte_rate", "fast"}, {"ips/127.0.0.1", "connection_creation_rate", "10000"},
	} {
		krafttest.Config(b, zkpaths.EntityConfigPath(c[0]), c[1], c[2])
	}
	var acls []zkpaths.ACLEntry
	for op := range strings.FieldsSeq("All READ Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite CreateTokens DescribeTokens") {
		acls = append(acls, zkpaths.ACLEntry{Principal: "User:" + op, PermissionType: "Allow", Operation: op, Host: "*"})
	}
	b.Set(zkpaths.ACLs+"/Topic/pay", zkpaths.EncodeACLs(acls))
	acls[0].PermissionType = "Deny"
	for resource := range strings.FieldsSeq("Group/g Cluster/kafka-cluster TransactionalId/x DelegationToken/d User/u") {
		b.Set(zkpaths.ExtendedACLs+"/prefixed/"+resource, zkpaths.EncodeACLs(acls[:1]))
	}
	b.Set(zkpaths.ACLChanges, nil)
	b.Set(zkpaths.ExtendedACLChanges, nil)
	b.Set(zkpaths.DelegationTokenChanges, nil)
	b.Set(zkpaths.DelegationTokens+"/valid", fmt.Appendf(nil, token, 3, `"tokenRequester":"User%3Aadmin",`, int64(4102444800000), "valid"))
	b.Set(zkpaths.DelegationTokens+"/expired", fmt.Appendf(nil, token, 1, "", 2000, "expired"))
	b.Set(zkpaths.ProducerIDBlock, zkpaths.EncodeProducerBlock(zkpaths.ProducerBlock{Broker: 1, Start: 4000, End: 4999}))
	return b.Tree
}

// recordMigration records an aborted copy, a complete one, changes in dual write and a failover.
func (r *logRecorder) recordMigration() (dir string) {
	r.opts.ZooKeeper = treetest.Serve(r.T, r.tree())
	r.opts.Properties = map[string]string{
		"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
		"password.encoder.secret": krafttest.EncoderSecret, "delegation.token.secret.key": "key",
		"broker.session.timeout.ms":      "3600000",
		"metadata.log.segment.min.bytes": "1024", "metadata.log.segment.bytes": "4096",
	}
	var err error
	r.zk, err = zkstore.Dial(r.Context(), zkstore.Options{Servers: []string{r.opts.ZooKeeper}}, func(zkpaths.Notice) {})
	r.must(err)
	defer r.zk.Close(context.Background())
	r.kc = startChild(r.T, r.opts)
	epoch := r.register(1, true, 21, 21)
	r.heartbeat(1, epoch, false)
	r.heartbeat(2, r.register(2, true, 21, 21), false)
	r.register(3, true, 21, 21)
	err = r.kc.AwaitState(childContext(r.T), kraftprocess.DualWrite)
	if exit, ok := errors.AsType[*kraftprocess.ExitError](err); !ok || !strings.Contains(exit.Error(), "fast") {
		r.Fatalf("a malformed quota: %v", err)
	}
	_, err = r.zk.Write(r.Context(), zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.ConfigClients + "/app",
		Data: zkpaths.EncodeConfig(map[string]string{"producer_byte_rate": "512"}), Version: zkpaths.AnyVersion}})
	r.must(err)
	before := r.saveTree("before.json")

	// No checkpoints before now: if one ends a record before the aborted transaction,
	// Kafka reverts that record too and forgets the last broker's registration.
	r.restart(map[string]string{"metadata.log.max.record.bytes.between.snapshots": "700"})
	if d := metadatalog.Compare("", before, r.awaitEqual("TOPIC_RECORD").Image); len(d) > 0 {
		r.Errorf("the copy differs: %v", d)
	}
	r.change(epoch)
	r.awaitEqual("UNREGISTER_BROKER_RECORD")
	r.restart(map[string]string{"delegation.token.expiry.check.interval.ms": "200"})
	r.awaitEqual("REMOVE_DELEGATION_TOKEN_RECORD")
	r.awaitEqual("NO_OP_RECORD")
	r.saveTree("after.json")
	return r.saveLog()
}

func (r *logRecorder) restart(changes map[string]string) {
	r.must(r.kc.Restart(childContext(r.T), changes))
	r.must(r.kc.AwaitState(childContext(r.T), kraftprocess.DualWrite))
}

func (r *logRecorder) change(epochOf1 int64) {
	r.createTopic("new")
	r.ask(kmsg.NewPtrDeleteTopicsRequest(), `{"Topics":[{"Topic":"old"}]}`)
	r.ask(kmsg.NewPtrIncrementalAlterConfigsRequest(), `{"Resources":[
		{"ResourceType":"TOPIC","ResourceName":"pay","Configs":[{"Name":"retention.ms","Op":"DELETE"}]},
		{"ResourceType":"BROKER","ResourceName":"1","Configs":[{"Name":"num.io.threads","Value":"9"}]}]}`)
	r.ask(kmsg.NewPtrAlterPartitionAssignmentsRequest(), `{"Topics":[{"Topic":"pay","Partitions":[{"Replicas":[2,3]}]},
		{"Topic":"log","Partitions":[{"Replicas":[1,3]}]}]}`)
	r.ask(kmsg.NewPtrAlterClientQuotasRequest(), `{"Entries":[{"Entity":[{"Type":"user","Name":"alice@x"}],
		"Ops":[{"Key":"producer_byte_rate","Remove":true},{"Key":"consumer_byte_rate","Value":20000000}]}]}`)
	r.ask(kmsg.NewPtrAlterUserSCRAMCredentialsRequest(), `{"Deletions":[{"Name":"carol","Mechanism":2}]}`)
	r.ask(kmsg.NewPtrDeleteACLsRequest(), `{"Filters":[{"ResourceType":"TOPIC","ResourcePatternType":"ANY","Operation":"WRITE","PermissionType":"ANY"}]}`)
	r.ask(kmsg.NewPtrAllocateProducerIDsRequest(), `{"BrokerID":1,"BrokerEpoch":%d}`, epochOf1)
	r.ask(kmsg.NewPtrUnregisterBrokerRequest(), `{"BrokerID":3}`)
}

// awaitEqual waits until the log, up to the offset in /migration, has a record
// of the given type and equals the tree.
func (r *logRecorder) awaitEqual(recordType string) (log *metadatalog.Log) {
	r.Helper()
	r.eventually(func() error {
		cluster, err := zkmeta.Read(r.Context(), r.zk)
		r.must(err)
		log, err = metadatalog.Read(r.Context(), r.kc.MetadataDir(), cluster.Migration.Payload.MetadataOffset)
		r.must(err)
		tree, err := metadatalog.FromTree(r.Context(), r.zk)
		r.must(err)
		if d := metadatalog.Compare("", log.Image, tree); len(d) > 0 || log.Records[recordType] == 0 {
			last, _ := r.kc.Status().LastError()
			return fmt.Errorf("%d of %s; differences: %v; last error: %v", log.Records[recordType], recordType, d, last)
		}
		return nil
	})
	return log
}

// recordVersions records what a migration at metadata.version 3.9 never writes:
// the records that fence brokers, and versions 0 and 2 of those of partitions.
func (r *logRecorder) recordVersions() (dir string) {
	const levelWithELR = 23
	r.opts.MetadataVersion = "3.3-IV0"
	r.opts.Properties = map[string]string{"zookeeper.metadata.migration.enable": "", "broker.session.timeout.ms": "3600000",
		"unstable.feature.versions.enable": "true"}
	r.kc = startChild(r.T, r.opts)
	r.heartbeat(1, r.register(1, false, 1, levelWithELR), false)
	epoch := r.register(2, false, 1, levelWithELR)
	createAndShrink := func(topic string) {
		r.heartbeat(2, epoch, false)
		r.createTopic(topic)
		r.heartbeat(2, epoch, true)
	}
	createAndShrink("v0")
	r.ask(kmsg.NewPtrUpdateFeaturesRequest(), `{"FeatureUpdates":[{"Feature":"metadata.version","MaxVersionLevel":%d,"UpgradeType":1}]}`, levelWithELR)
	createAndShrink("v2")
	return r.saveLog()
}

// saveTree saves the payloads of the tree by path, and returns its image.
func (r *logRecorder) saveTree(name string) *metadatalog.Image {
	tree, err := zkmeta.Copy(r.Context(), r.zk, append(zkmeta.KafkaRoots(), zkpaths.DelegationTokens, zkpaths.ACLs, zkpaths.ExtendedACLs))
	r.must(err)
	payloads := map[string]string{}
	for z := range tree.Below("/") {
		if !strings.Contains(z.Path, "changes") && (len(z.Data) > 0 || z.Stat.NumChildren == 0) {
			payloads[z.Path] = string(z.Data)
		}
	}
	text, err := json.MarshalIndent(payloads, "", " ")
	r.must(cmp.Or(err, os.WriteFile(filepath.Join(r.out, name), text, 0o644)))
	image, err := metadatalog.FromTree(r.Context(), tree)
	r.must(err)
	return image
}

// saveLog stops the controller and saves its segments and checkpoints with their dump.
func (r *logRecorder) saveLog() (dir string) {
	r.kc.Stop()
	files, err := os.ReadDir(r.kc.MetadataDir())
	r.must(err)
	var names []string
	for _, f := range files {
		if ext := filepath.Ext(f.Name()); ext == ".log" || ext == ".checkpoint" {
			data, err := os.ReadFile(filepath.Join(r.kc.MetadataDir(), f.Name()))
			r.must(cmp.Or(err, os.WriteFile(filepath.Join(r.out, f.Name()), data, 0o644)))
			names = append(names, f.Name())
		}
	}
	tool := exec.CommandContext(childContext(r.T), r.opts.Kafka.Java, "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
		"-cp", filepath.Join(r.opts.Kafka.Libs, "*"), "kafka.tools.DumpLogSegments", "--cluster-metadata-decoder", "--files", strings.Join(names, ","))
	tool.Dir = r.out
	dump, err := tool.Output()
	r.must(cmp.Or(err, os.WriteFile(filepath.Join(r.out, dumptest.File), dump, 0o644)))
	return r.out
}
