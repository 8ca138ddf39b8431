package contents

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// describeClassic fills in the state and the members, if the coordinator has g as a classic group.
func (g *Group) describeClassic(ctx context.Context, coordinator *brokernode.Broker) (found bool, _ error) {
	described, err := coordinate[*kmsg.DescribeGroupsResponse](ctx, coordinator, &kmsg.DescribeGroupsRequest{Groups: []string{g.Name}})
	if err != nil {
		return false, err
	}
	d := described.Groups[0]
	if d.ErrorCode != 0 || d.State == groups.Dead.String() {
		return false, cluster.AnswerError(d.ErrorCode, nil)
	}
	g.State, g.Protocol, g.protocolType = d.State, d.Protocol, d.ProtocolType
	for _, m := range d.Members {
		member := GroupMember{ClientID: m.ClientID, Partitions: assignedPartitions(d.ProtocolType, m.MemberAssignment),
			ID: m.MemberID, InstanceID: m.InstanceID, Host: m.ClientHost}
		g.Members = append(g.Members, member)
		g.topics = append(g.topics, subscribedTopics(m.ProtocolMetadata)...)
		g.assigned = g.assigned || len(member.Partitions) > 0 || d.ProtocolType != consumerType && len(m.MemberAssignment) > 0
	}
	return true, nil
}

// consumerType is the only protocol type of classic groups whose assignments are partitions.
const consumerType = "consumer"

// subscribedTopics reads a consumer's metadata. It begins with the topics in all versions, and some clients get the
// later fields wrong, so an error does not matter.
func subscribedTopics(metadata []byte) []string {
	var m kmsg.ConsumerMemberMetadata
	_ = m.ReadFrom(metadata)
	return m.Topics
}

func assignedPartitions(protocolType string, assignment []byte) []string {
	names := []string{}
	var a kmsg.ConsumerMemberAssignment
	if protocolType != consumerType || a.ReadFrom(assignment) != nil { // it is empty during a rebalance
		return names
	}
	for _, t := range a.Topics {
		names = appendPartitions(names, t.Topic, t.Partitions)
	}
	return names
}

func appendPartitions(names []string, topic string, partitions []int32) []string {
	for _, n := range slices.Sorted(slices.Values(partitions)) {
		names = append(names, kafka.TopicPartition{Topic: topic, Partition: n}.String())
	}
	return names
}

// describeConsumers is describeClassic for the consumer protocol.
func (g *Group) describeConsumers(ctx context.Context, coordinator *brokernode.Broker) (found bool, _ error) {
	described, err := coordinate[*kmsg.ConsumerGroupDescribeResponse](ctx, coordinator, &kmsg.ConsumerGroupDescribeRequest{Groups: []string{g.Name}})
	if err != nil {
		return false, err
	}
	d := described.Groups[0]
	switch kafka.ErrorCode(d.ErrorCode) {
	case kafka.NoError:
	case apierror.GroupIDNotFound, kafka.UnsupportedVersion:
		return false, nil
	default:
		return false, cluster.AnswerError(d.ErrorCode, nil)
	}
	g.State, g.Consumer = d.State, &ConsumerGroup{Assignor: d.AssignorName, Epoch: d.Epoch}
	g.protocolType = consumerType
	for _, m := range d.Members {
		member := GroupMember{ClientID: m.ClientID, Partitions: []string{}, ID: m.MemberID, InstanceID: m.InstanceID, Host: m.ClientHost, Epoch: m.MemberEpoch}
		topics := m.Assignment.TopicPartitions
		slices.SortFunc(topics, func(a, b kmsg.AssignmentTopicPartition) int { return strings.Compare(a.Topic, b.Topic) })
		for _, t := range topics {
			member.Partitions = appendPartitions(member.Partitions, t.Topic, t.Partitions)
		}
		g.Members = append(g.Members, member)
		g.topics = append(g.topics, m.SubscribedTopics...)
		// Members keep partitions during a rebalance, so only the state shows that it is over.
		g.assigned = g.assigned || len(member.Partitions) > 0 && d.State == groups.Stable.String()
	}
	return true, nil
}
