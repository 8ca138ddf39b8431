package remedies

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A topic and a group that clients ask for while brokers do not hear the controller must work after the remedies.
// Package firstclusters has the troubles that need an authorizer or a wrong address.
func TestWorkBegunDuringATrouble(t *testing.T) {
	for _, name := range []string{"a broker gets no metadata", "no broker hears the controller", "a broker no longer hears the controller"} {
		inBubble(t, name, func(t *testing.T) {
			how := circumstances{version: kafka.V3_9IV0, probe: true, coverage: &coverage{ran: map[string]bool{}}}
			c := stage(t, how, role{troubleNamed(t, name), "t1", brokerIDs})
			const begun = "begun"
			_, err := c.findCoordinator(begun)
			c.tell("the creation ends with %v, and the search for a coordinator with %v", c.createAt(brokerIDs[0], begun), err)
			c.settle()
			c.cure(c.diagnose())

			controller, err := zkpaths.DecodeController([]byte(c.zk.Data(zkpaths.Controller)))
			c.must(err)
			if err := c.createAt(controller.Broker, begun); !errors.Is(err, kerr.TopicAlreadyExists) {
				c.must(err)
			}
			_, _ = c.findCoordinator(begun) // it may only now create the offsets topic
			c.settle()
			for partition := range int32(len(brokerIDs)) {
				c.must(c.produce(kafka.TopicPartition{Topic: begun, Partition: partition}))
			}
			coordinator, err := c.findCoordinator(begun)
			c.must(err)
			resp, err := c.request(coordinator, &kmsg.OffsetCommitRequest{Version: 6, Group: begun, Generation: -1,
				Topics: []kmsg.OffsetCommitRequestTopic{{Topic: begun, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 1, LeaderEpoch: -1}}}}})
			c.must(err)
			c.must(kerr.ErrorForCode(resp.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode))
			c.checkRecords("in the end")
		})
	}
}

// createAt asks a broker for a topic of which each broker leads a partition.
func (c *trial) createAt(id kafka.BrokerID, topic string) error {
	resp, err := c.request(id, &kmsg.CreateTopicsRequest{Version: 3, TimeoutMillis: 5000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: topic, NumPartitions: int32(len(brokerIDs)), ReplicationFactor: 2}}})
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(resp.(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode)
}

func (c *trial) findCoordinator(group string) (kafka.BrokerID, error) {
	resp, err := c.request(brokerIDs[0], &kmsg.FindCoordinatorRequest{Version: 2, CoordinatorKey: group})
	if err != nil {
		return 0, err
	}
	found := resp.(*kmsg.FindCoordinatorResponse)
	return kafka.BrokerID(found.NodeID), kerr.ErrorForCode(found.ErrorCode)
}

// missedRequests leave brokers without something that the controller does not send again.
var missedRequests = []trouble{
	{name: "all brokers miss a topic", findings: "views-differ", probe: true, cause: func(s scene) { s.missTopic("abcd", "", "bc") }},
	{name: "one broker misses a topic", findings: "broker-out-of-date", probe: true, cause: func(s scene) { s.missTopic("d", "", "bc") }},
	{name: "a leader misses its partition", findings: "leader-not-serving", probe: true, cause: func(s scene) { s.missTopic("d", "LeaderAndIsr", "d") }},
}

// missTopic creates a topic while some brokers refuse one of the controller's APIs, or all.
func (s scene) missTopic(letters, api, replicas string) {
	for _, id := range s.ids(letters) {
		_, err := s.hosts[id].process.Fault(s.t.Context(), brokers.FaultRequest{Broker: id, Op: "answer", API: api, Error: "CLUSTER_AUTHORIZATION_FAILED"})
		s.must(err)
	}
	s.putTopic("new", replicas)
	for _, id := range s.ids(letters) {
		s.fault(id, "clear")
	}
}

func TestANewControllerSendsWhatBrokersLack(t *testing.T) {
	for _, missed := range missedRequests {
		onScene(t, kafka.V3_9IV0, "ab", func(s scene) {
			missed.cause(s)
			if text := s.says("doctor --probe", 1, `wait a minute`); strings.Contains(text, "zk delete") {
				s.t.Errorf("%s: the election does not wait: %s", missed.name, text)
			}
			time.Sleep(time.Minute)
			s.says("doctor --probe", 1, `Do this for `+missed.findings+`.* sends the brokers what they lack.* should be idle .* zk delete /controller`)
			s.remove(zkpaths.Controller)
			s.settle()
			s.wantNoAlarm()
		})
	}
}
