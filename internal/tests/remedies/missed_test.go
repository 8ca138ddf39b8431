package remedies

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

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
