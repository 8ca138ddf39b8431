package kraft

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// kafka39 returns the jars of Kafka 3.9.1, or skips the test.
func kafka39(t *testing.T) string {
	t.Helper()
	return testenv.KafkaJars(t, "3.9.1")
}

// clientRig looks at brokers, real or emulated, from outside.
type clientRig struct {
	t     *testing.T
	ctx   context.Context
	zk    *zktest.ZooKeeper
	seeds []string
}

func newClientRig(t *testing.T, zk *zktest.ZooKeeper, seeds ...string) *clientRig {
	limit := 10 * time.Minute
	if end, ok := t.Deadline(); ok { // fail with a message before the test binary panics
		limit = min(limit, time.Until(end)-5*time.Second)
	}
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	t.Cleanup(cancel)
	return &clientRig{t, ctx, zk, seeds}
}

func (r *clientRig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *clientRig) expect(ok bool, format string, args ...any) {
	r.t.Helper()
	if !ok {
		r.t.Errorf(format, args...)
	}
}

// row runs f as a subtest.
func (r *clientRig) row(name string, f func()) {
	parent := r.t
	defer func() { r.t = parent }()
	parent.Run(name, func(t *testing.T) { r.t = t; f() })
}

func (r *clientRig) await(what string, done func() bool) {
	r.t.Helper()
	for !done() {
		select {
		case <-r.ctx.Done():
			r.t.Fatalf("timed out waiting until %s", what)
		case <-time.After(20 * time.Millisecond):
		}
	}
}

func (r *clientRig) awaitZnode(path, text string) {
	r.t.Helper()
	r.await(path+" has "+text, func() bool { return strings.Contains(r.zk.Data(path), text) })
}

func (r *clientRig) holder() zkpaths.ControllerNode {
	holder, _ := zkpaths.DecodeController([]byte(r.zk.Data(zkpaths.Controller)))
	return holder
}

func (r *clientRig) freePort() int {
	return testenv.FreePort(r.t)
}

func (r *clientRig) startQuorum(port int, keys map[string]string) *kraftprocess.Controller {
	in, err := kraftprocess.Find(r.ctx, kafka39(r.t))
	r.must(err)
	kc, err := kraftprocess.Start(r.ctx, kraftprocess.Options{Kafka: in, Dir: r.t.TempDir(), ClusterID: r.clusterID(), ZooKeeper: r.zk.Connect(), Port: port, Properties: keys,
		Loggers: map[string]string{"org.apache.kafka.controller": "INFO"}})
	r.must(err)
	r.t.Cleanup(kc.Kill)
	return kc
}

func (r *clientRig) clusterID() string {
	id, err := zkpaths.DecodeClusterID([]byte(r.zk.Data(zkpaths.ClusterID)))
	r.must(err)
	return id
}

func (r *clientRig) client(options ...kgo.Opt) *kgo.Client {
	c, err := kgo.NewClient(append(options, kgo.SeedBrokers(r.seeds...), kgo.MetadataMinAge(50*time.Millisecond), kgo.UnknownTopicRetries(-1),
		kgo.FetchMaxWait(200*time.Millisecond), kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }))...)
	r.must(err)
	r.t.Cleanup(c.Close)
	return c
}

// produce writes one record with acks=all.
func (r *clientRig) produce(topic string) {
	r.t.Helper()
	c := r.client(kgo.ProducerBatchCompression(kgo.NoCompression()))
	defer c.Close()
	r.must(c.ProduceSync(r.ctx, &kgo.Record{Topic: topic, Value: []byte("a record of " + topic)}).FirstErr())
}

// send sends a request that is given as JSON. It returns the response and its error codes other than 0.
func (r *clientRig) send(broker, name string, version int16, body string, args ...any) (resp kmsg.Response, codes string) {
	r.t.Helper()
	var req kmsg.Request
	for key := range int16(kmsg.MaxKey) {
		if kmsg.NameForKey(key) == name {
			req = kmsg.RequestForKey(key)
		}
	}
	d := json.NewDecoder(strings.NewReader(fmt.Sprintf(body, args...)))
	d.DisallowUnknownFields()
	r.must(d.Decode(req))
	req.SetVersion(version)
	conn, err := wire.Dial(r.ctx, broker, wire.DialOptions{ClientID: "test"})
	r.must(err)
	defer conn.Close()
	resp, err = conn.Request(r.ctx, req)
	r.must(err)
	text, _ := json.Marshal(resp)
	for _, m := range regexp.MustCompile(`"ErrorCode":(-?[1-9]\d*)`).FindAllSubmatch(text, -1) {
		codes += " " + string(m[1])
	}
	return resp, strings.TrimSpace(codes)
}

// ask is like send, but the request must succeed.
func (r *clientRig) ask(broker, name string, version int16, body string, args ...any) kmsg.Response {
	r.t.Helper()
	resp, codes := r.send(broker, name, version, body, args...)
	if codes != "" {
		r.t.Fatalf("%s: error codes %s", name, codes)
	}
	return resp
}

func (r *clientRig) knows(broker, topic string) bool {
	_, codes := r.send(broker, "Metadata", 12, `{"Topics":[{"Topic":%q}]}`, topic)
	return codes == ""
}

func (r *clientRig) producerID(broker string) (id int64) {
	r.await("a producer id is assigned", func() bool {
		resp, codes := r.send(broker, "InitProducerID", 4, `{}`)
		id = resp.(*kmsg.InitProducerIDResponse).ProducerID
		return codes == ""
	})
	return id
}

// administer sends every kind of forwarded request to a broker under a KRaft controller.
func (r *clientRig) administer(broker string) {
	m := r.ask(broker, "Metadata", 12, `{"Topics":[]}`).(*kmsg.MetadataResponse)
	r.expect(r.zk.Exists(fmt.Sprint(zkpaths.BrokerIDs, "/", m.ControllerID)), "clients are told controller %d", m.ControllerID)
	const topic, config = "/brokers/topics/made", "/config/topics/made"
	for _, c := range []struct {
		name                     string
		version                  int16
		body, codes, path, znode string
	}{
		{"CreateTopics", 7, `{"Topics":[{"Topic":"made","NumPartitions":1,"ReplicationFactor":1}]}`, "", topic, "topic_id"},
		{"CreateTopics", 2, `{"Topics":[{"Topic":"made","NumPartitions":1,"ReplicationFactor":1}]}`, "36", topic, ""},
		{"CreatePartitions", 3, `{"Topics":[{"Topic":"made","Count":2}]}`, "", topic, `"1":[`},
		{"AlterConfigs", 1, `{"Resources":[{"ResourceType":"TOPIC","ResourceName":"made","Configs":[{"Name":"retention.ms","Value":"7777777"}]}]}`, "", config, "7777777"},
		{"IncrementalAlterConfigs", 1, `{"Resources":[{"ResourceType":"TOPIC","ResourceName":"none","Configs":[{"Name":"retention.ms","Value":"1"}]},
			{"ResourceType":"BROKER","ResourceName":"77","Configs":[{"Name":"log.retention.ms","Value":"1"}]},
			{"ResourceType":"TOPIC","ResourceName":"made","Configs":[{"Name":"retention.ms","Value":"8888888"}]}]}`, "3 42", config, "8888888"},
		{"IncrementalAlterConfigs", 0, `{"Resources":[{"ResourceType":"BROKER","Configs":[{"Name":"log.retention.ms","Value":"9999999"}]}]}`, "", "/config/brokers/<default>", "9999999"},
		{"AlterClientQuotas", 1, `{"Entries":[{"Entity":[{"Type":"user","Name":"ann"}],"Ops":[{"Key":"producer_byte_rate","Value":4321}]}]}`, "", "/config/users/ann", "4321"},
		{"AlterUserSCRAMCredentials", 0, `{"Upsertions":[{"Name":"bob","Mechanism":1,"Iterations":4096,"Salt":"AAAA","SaltedPassword":"AAAA"}]}`, "", "/config/users/bob", "SCRAM-SHA-256"},
		{"ElectLeaders", 2, `{"Topics":[{"Topic":"made","Partitions":[0]}]}`, "84", topic, ""},
		{"AlterPartitionAssignments", 0, `{"Topics":[{"Topic":"made","Partitions":[{"Replicas":[77]}]}]}`, "39", topic, ""},
		{"ListPartitionReassignments", 0, `{}`, "", topic, ""},
		{"UpdateFeatures", 1, `{"FeatureUpdates":[{"Feature":"unknown","MaxVersionLevel":1,"UpgradeType":1}]}`, "95", topic, ""},
		{"CreateACLs", 3, `{"Creations":[{"ResourceType":"TOPIC","ResourceName":"made","ResourcePatternType":"LITERAL","Principal":"User:ann","Host":"*","Operation":"READ","PermissionType":"ALLOW"}]}`, "54", topic, ""},
		{"DeleteACLs", 3, `{"Filters":[{"ResourceType":"ANY","ResourcePatternType":"ANY","Operation":"ANY","PermissionType":"ANY"}]}`, "54", topic, ""},
		{"Metadata", 12, `{"Topics":[{"Topic":"auto"}],"AllowAutoTopicCreation":true}`, "3", "/brokers/topics/auto", "topic_id"},
	} {
		if _, codes := r.send(broker, c.name, c.version, "%s", c.body); codes != c.codes && (c.name != "Metadata" || codes != "") { // the topic may be there in time
			r.t.Errorf("%s v%d: error codes %q, want %q", c.name, c.version, codes, c.codes)
			continue
		}
		r.awaitZnode(c.path, c.znode)
	}
	r.produce("made")
	r.await("the broker knows the new topic", func() bool { return r.knows(broker, "made") })
	r.ask(broker, "DeleteTopics", 5, `{"TopicNames":["made"]}`)
	r.await("the topic is deleted", func() bool { return !r.zk.Exists(topic) && !r.knows(broker, "made") })
}
