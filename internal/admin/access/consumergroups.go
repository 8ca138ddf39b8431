package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// These are the rules of Kafka 4 for the consumer protocol (KIP-848). Its denials have no message.

// withConsumerProtocol skips next while the protocol is off. Its requests are then refused before any right is checked.
func withConsumerProtocol(next rule) rule {
	return func(c *check) {
		if c.node.ConsumerProtocol {
			next(c)
		}
	}
}

func consumerGroupHeartbeat(c *check, req *kmsg.ConsumerGroupHeartbeatRequest) {
	why := c.need(read, group(req.Group))
	for _, name := range req.SubscribedTopicNames {
		if why == granted {
			why = c.need(describe, topic(name))
		}
	}
	if why != granted {
		c.response = apierror.All(req, events.RowError{Error: why.Error})
	}
}

// MayDescribe returns the test for the topics that a pattern in r may match. It does not block.
func MayDescribe(a *authorizer.Authorizer, r *wire.Request) func(name string) bool {
	sender := rightsOf(a, kmsg.Key(r.Key), r.Principal, r.Remote)
	return func(name string) bool { return sender.may(describe, topic(name)) }
}

func consumerGroupDescribe(c *check, req *kmsg.ConsumerGroupDescribeRequest) {
	filter(c, &req.Groups, func(name *string) events.RowError {
		return events.RowError{Error: c.need(describe, group(*name)).Error}
	})
	amend(c, func(resp *kmsg.ConsumerGroupDescribeResponse) {
		for i := range resp.Groups {
			switch g := &resp.Groups[i]; {
			case hasHiddenTopic(c, g.Members):
				refused := kmsg.NewConsumerGroupDescribeResponseGroup()
				refused.Group, refused.ErrorCode = g.Group, int16(kafka.TopicAuthorizationFailed)
				refused.ErrorMessage = new("The group has described topic(s) that the client is not authorized to describe.")
				*g = refused
			case req.IncludeAuthorizedOperations && g.ErrorCode == 0:
				g.AuthorizedOperations = c.operations(group(g.Group))
			}
		}
	})
}

// hasHiddenTopic reports whether a member has, or is to get, a topic that the client may not describe.
func hasHiddenTopic(c *check, members []kmsg.ConsumerGroupDescribeResponseGroupMember) bool {
	for _, m := range members {
		for _, t := range slices.Concat(m.Assignment.TopicPartitions, m.TargetAssignment.TopicPartitions) {
			if c.need(describe, topic(t.Topic)) != granted {
				return true
			}
		}
	}
	return false
}
