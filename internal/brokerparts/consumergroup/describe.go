package consumergroup

import (
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// consumerMember is the type of a member that uses this protocol.
const consumerMember = 1

// Describe returns the group's row of ConsumerGroupDescribe, without its state.
func (g *Group) Describe() kmsg.ConsumerGroupDescribeResponseGroup {
	d := kmsg.NewConsumerGroupDescribeResponseGroup()
	d.Group, d.Epoch, d.AssignmentEpoch, d.AssignorName = g.id, g.epoch, g.assignmentEpoch, g.assignor()
	for _, m := range g.sortedMembers() {
		d.Members = append(d.Members, kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.id, InstanceID: m.instanceID, RackID: m.rackID, MemberEpoch: m.epoch, MemberType: consumerMember,
			ClientID: m.clientID, ClientHost: m.clientHost, SubscribedTopics: m.topicNames, SubscribedTopicRegex: &m.pattern,
			Assignment: g.described(m.owned), TargetAssignment: g.described(slices.Values(m.target))})
	}
	return d
}

// described leaves out the topics that have been deleted.
func (g *Group) described(partitions iter.Seq[partition]) (a kmsg.Assignment) {
	for id, numbers := range byTopic(partitions) {
		if t, exists := g.topics.WithID(id); exists {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{TopicID: id, Topic: t.Name, Partitions: numbers})
		}
	}
	return a
}
