package nodes

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const partitionsKey, factorKey = "num.partitions", "default.replication.factor"

func topicRequest(name string, partitions int32, factor int16) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 60_000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: partitions, ReplicationFactor: factor}}}
}

func firstUseOf(topic string) *kmsg.MetadataRequest {
	return &kmsg.MetadataRequest{Version: 8, AllowAutoTopicCreation: true, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}}
}

// wantCreation checks the only row of a response to CreateTopics. Its message must name exactly the given keys.
func (r runRig) wantCreation(resp kmsg.Response, code kafka.ErrorCode, keys ...string) {
	r.Helper()
	row := resp.(*kmsg.CreateTopicsResponse).Topics[0]
	var message string
	if row.ErrorMessage != nil {
		message = *row.ErrorMessage
	}
	var named []string
	for _, key := range []string{partitionsKey, factorKey} {
		if strings.Contains(message, key) {
			named = append(named, key)
		}
	}
	if got := kafka.ErrorCode(row.ErrorCode); got != code || strings.Join(named, " ") != strings.Join(keys, " ") {
		r.Errorf("topic %s: got %v %q, want %v about %v", row.Topic, got, message, code, keys)
	}
}

// wantSize takes 0 and 0 for a topic that does not exist.
func (r runRig) wantSize(topic string, partitions, replicas int) {
	r.Helper()
	node, _ := zkpaths.DecodeTopic(topic, r.node(zkpaths.TopicPath(topic)).Data)
	if len(node.Partitions) != partitions || partitions > 0 && len(node.Partitions[0].Replicas) != replicas {
		r.Errorf("topic %s has the assignment %v, want %d partitions with %d replicas", topic, node.Partitions, partitions, replicas)
	}
}

// withModestController has two brokers whose defaults are 3 partitions and 2 replicas. The controller is not a super user,
// so it creates topics on first use itself. It has ClusterAction and the given operation on the cluster.
func withModestController(t *testing.T, operation string, edit func(*controllernode.ControllerOptions), test func(r runRig, at string)) {
	withRunRig(t, func(r runRig) {
		for _, path := range []string{zkpaths.ACLs, zkpaths.ACLs + "/Cluster"} {
			r.write(zkpaths.Create, path, "")
		}
		const allow = `{"principal":"User:CN=modest","permissionType":"Allow","host":"*","operation":`
		r.write(zkpaths.Create, zkpaths.ACLs+"/Cluster/kafka-cluster", `{"version":1,"acls":[`+allow+`"ClusterAction"},`+allow+`"`+operation+`"}]}`)
		r.brokerKeys = map[string]string{partitionsKey: "3", factorKey: "2"}
		for _, id := range []kafka.BrokerID{1, 2} {
			r.broker(id, r.settings("node", nil))
			r.until("the broker is registered", func() bool { return r.node(zkpaths.BrokerPath(id)).Data != nil })
		}
		c := r.startController(900, r.secured(nil), edit, func(o *controllernode.ControllerOptions) { o.Security = r.settings("modest", nil) })
		r.untilReady(c, 2)
		test(r, nodenet.Address(c.Advertised()[0]))
	})
}

func givenNothing(*controllernode.ControllerOptions) {}

func TestTopicDefaultsAreNotGuessed(t *testing.T) {
	withModestController(t, "Describe", givenNothing, func(r runRig, at string) {
		r.wantCreation(r.ask(at, "admin", topicRequest("t", -1, -1)), kafka.InvalidReplicationFactor, partitionsKey, factorKey)
		began := time.Now()
		r.wantCreation(r.ask(at, "admin", topicRequest("t", 1, -1)), kafka.InvalidReplicationFactor, factorKey)
		r.wantCreation(r.ask(at, "admin", topicRequest("t", -1, 2)), kafka.InvalidPartitions, partitionsKey)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the requests waited %v for brokers that deny the question", waited)
		}
		validation := topicRequest("t", 1, -1)
		validation.ValidateOnly = true
		r.wantCreation(r.ask(at, "admin", validation), kafka.InvalidReplicationFactor, factorKey)
		r.ask(at, "admin", firstUseOf("t"))
		r.wantSize("t", 0, 0)
		r.untilLogged("cannot ask any broker", "refused", partitionsKey, factorKey)

		r.wantCreation(r.ask(at, "admin", topicRequest("t", 4, 2)), kafka.NoError)
		r.wantSize("t", 4, 2)
		r.wantCreation(r.ask(at, "admin", topicRequest("t", -1, -1)), kafka.TopicAlreadyExists)
		r.createTopic(at, "assigned", 1, 2)
		r.wantSize("assigned", 1, 2)
	})
}

func TestGivenTopicDefaultNeedsNoAnswer(t *testing.T) {
	givenFactor := func(o *controllernode.ControllerOptions) {
		o.Settings, o.Rules.DefaultReplication = brokerport.Settings{factorKey: "2"}, 2
	}
	withModestController(t, "Describe", givenFactor, func(r runRig, at string) {
		began := time.Now()
		r.wantCreation(r.ask(at, "admin", topicRequest("t", 4, -1)), kafka.NoError)
		if waited := time.Since(began); waited > time.Second {
			t.Errorf("the request waited %v", waited)
		}
		r.wantSize("t", 4, 2)
		r.wantCreation(r.ask(at, "admin", topicRequest("u", -1, -1)), kafka.InvalidPartitions, partitionsKey)
	})
}

func TestTopicOnFirstUseGetsTheBrokersDefaults(t *testing.T) {
	withModestController(t, "DescribeConfigs", givenNothing, func(r runRig, at string) {
		r.ask(at, "admin", firstUseOf("t"))
		r.wantSize("t", 3, 2)
	})
}

// withSilentBrokers has an active controller that does not reach its two brokers until w is opened.
func withSilentBrokers(t *testing.T, test func(r runRig, c runningController, w *firewall)) {
	withRunRig(t, func(r runRig) {
		w := r.firewall(true)
		c := r.startController(900, w.around)
		r.untilReady(c, 0)
		for _, id := range []kafka.BrokerID{1, 2} {
			r.startBroker(id, "3.9", brokerport.Settings{partitionsKey: "3", factorKey: "2"})
		}
		r.untilReady(c, 2)
		test(r, c, w)
	})
}

func TestCreateTopicsWaitsForTheFirstAnswer(t *testing.T) {
	withSilentBrokers(t, func(r runRig, c runningController, w *firewall) {
		time.AfterFunc(2*time.Second, func() { w.shut.Store(false) })
		r.wantCreation(must(r.send(c, topicRequest("t", -1, -1))), kafka.NoError)
		r.wantSize("t", 3, 2)
	})
}

func TestWaitForTheFirstAnswerEndsWithTheRequestsTimeout(t *testing.T) {
	withSilentBrokers(t, func(r runRig, c runningController, _ *firewall) {
		req, began := topicRequest("t", 1, -1), time.Now()
		req.TimeoutMillis = 1000
		r.wantCreation(must(r.send(c, req)), kafka.InvalidReplicationFactor, factorKey)
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("the request waited %v", waited)
		}
	})
}

func TestCreateTopicsWaitsForNothingWithoutBrokersOrOnStandby(t *testing.T) {
	withRunRig(t, func(r runRig) {
		active := r.startController(900)
		r.untilReady(active, 0)
		standby, began := r.startController(901), time.Now()
		refusal := must(r.send(active, topicRequest("t", 1, -1)))
		r.wantCreation(refusal, kafka.InvalidReplicationFactor)
		if message := *refusal.(*kmsg.CreateTopicsResponse).Topics[0].ErrorMessage; !strings.Contains(message, "start the brokers") {
			t.Errorf("the refusal %q has no remedy", message)
		}
		r.wantCreation(must(r.send(standby, topicRequest("t", 1, -1))), kafka.NotController)
		if waited := time.Since(began); waited > 0 {
			t.Errorf("the requests waited %v", waited)
		}
	})
}

func TestRegistrationsByHandGetKafkasTopicDefaults(t *testing.T) {
	withRunRig(t, func(r runRig) {
		c := r.startController(900)
		r.untilReady(c, 0)
		r.registerAt(4, kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1})
		r.untilReady(c, 1)
		began := time.Now()
		r.wantCreation(must(r.send(c, topicRequest("t", -1, -1))), kafka.NoError)
		if waited := time.Since(began); waited > time.Second { // as long as any request waits for the brokers to confirm
			t.Errorf("the request waited %v", waited)
		}
		r.wantSize("t", 1, 1)
	})
}

func TestKafkasTopicDefaultsEndWithTheFirstBroker(t *testing.T) {
	withRunRig(t, func(r runRig) {
		c := r.startController(900, r.firewall(true).around)
		r.untilReady(c, 0)
		r.registerAt(4, kafka.Endpoint{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1})
		r.untilReady(c, 1)
		r.wantCreation(must(r.send(c, topicRequest("before", -1, -1))), kafka.NoError)

		for _, id := range []kafka.BrokerID{8, 9} { // they come after the registration in every list
			r.startBroker(id, "3.9", brokerport.Settings{partitionsKey: "3", factorKey: "2"})
		}
		r.untilReady(c, 3)
		req := topicRequest("t", -1, -1)
		req.TimeoutMillis = 1000
		r.wantCreation(must(r.send(c, req)), kafka.InvalidReplicationFactor, partitionsKey, factorKey)
		r.wantSize("t", 0, 0)
	})
}
