package consumergroup

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Authorized is a heartbeat whose sender may not see all topics. The coordinator takes it in place of the plain request.
type Authorized struct {
	*kmsg.ConsumerGroupHeartbeatRequest
	// MayDescribe selects the topics that a pattern may match. It is called on the broker's loop, and must not block.
	MayDescribe func(topic string) bool
}

// Heartbeat is a heartbeat with its sender. Its MayDescribe may be nil. A field that is null has not changed.
type Heartbeat struct {
	Authorized
	ClientID, ClientHost string
}

// The member epochs that are no epochs.
const (
	JoinEpoch        = 0
	leaveEpoch       = -1
	staticLeaveEpoch = -2 // the member's instance will be back, and keeps its partitions
)

// unchangedTimeout stands for null in a heartbeat's rebalance timeout.
const unchangedTimeout = -1

// Refusal is an error with Kafka's message.
type Refusal struct {
	Code    kafka.ErrorCode
	Message string
}

// Refuse returns a Refusal.
func Refuse(code kafka.ErrorCode, format string, args ...any) *Refusal {
	return &Refusal{code, fmt.Sprintf(format, args...)}
}

// Answer returns the refusal as the response to a heartbeat.
func (r *Refusal) Answer(req kmsg.Request) *kmsg.ConsumerGroupHeartbeatResponse {
	resp := req.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	resp.ErrorCode = int16(r.Code)
	if r.Message != "" {
		resp.ErrorMessage = &r.Message
	}
	return resp
}

// Kafka has no such limits, apart from those of a record. Here a heartbeat holds up the whole broker.
const (
	maxTopicNames = 10_000
	maxNameBytes  = 512 << 10 // of all topic names
	maxText       = 1<<15 - 1 // of an id or a topic name
)

// CheckHeartbeat refuses a heartbeat that is wrong in any group.
func (c *Config) CheckHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) *Refusal {
	if why := whyInvalid(req); why != "" {
		return Refuse(kafka.InvalidRequest, "%s", why)
	}
	if name := req.ServerAssignor; name != nil && !slices.Contains(c.Assignors, *name) {
		return Refuse(apierror.UnsupportedAssignor, "ServerAssignor %.255s is not supported. Supported assignors: %s.", *name, strings.Join(c.Assignors, ", "))
	}
	return nil
}

func whyInvalid(req *kmsg.ConsumerGroupHeartbeatRequest) string {
	// In version 0, the coordinator may choose the id.
	needsID := req.Version >= 1 || req.MemberEpoch > JoinEpoch || req.MemberEpoch == leaveEpoch
	joins := req.MemberEpoch == JoinEpoch
	switch {
	case needsID && isBlank(&req.MemberID):
		return "MemberId can't be empty."
	case isBlank(&req.Group):
		return "GroupId can't be empty."
	case isBlank(req.InstanceID):
		return "InstanceId can't be empty."
	case isBlank(req.RackID):
		return "RackId can't be empty."
	case joins && req.RebalanceTimeoutMillis == unchangedTimeout:
		return "RebalanceTimeoutMs must be provided in first request."
	case joins && (req.Topics == nil || len(req.Topics) > 0):
		return "TopicPartitions must be empty when (re-)joining."
	case joins && req.SubscribedTopicNames == nil && req.SubscribedTopicRegex == nil:
		return "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining."
	case req.MemberEpoch == staticLeaveEpoch && req.InstanceID == nil:
		return "InstanceId can't be null."
	case req.MemberEpoch < staticLeaveEpoch:
		return "MemberEpoch is invalid."
	}
	return whyTooLarge(req)
}

// isBlank reports whether a text is there, and has only spaces and control characters.
func isBlank(s *string) bool {
	return s != nil && !strings.ContainsFunc(*s, func(r rune) bool { return r > ' ' })
}

func whyTooLarge(req *kmsg.ConsumerGroupHeartbeatRequest) string {
	for _, id := range []*string{&req.Group, &req.MemberID, req.InstanceID, req.RackID} {
		if id != nil && len(*id) > maxText {
			return fmt.Sprintf("An id has %d bytes; use at most %d.", len(*id), maxText)
		}
	}
	size := 0
	for _, name := range req.SubscribedTopicNames {
		if len(name) > maxText {
			return fmt.Sprintf("A topic name has %d bytes; use at most %d.", len(name), maxText)
		}
		size += len(name)
	}
	if n := len(req.SubscribedTopicNames); n > maxTopicNames || size > maxNameBytes {
		return fmt.Sprintf("The subscription has %d topics with %d bytes of names, and this broker takes %d topics and %d bytes; use a pattern.",
			n, size, maxTopicNames, maxNameBytes)
	}
	return ""
}

// applyTo returns s with the fields that the heartbeat has.
func (h Heartbeat) applyTo(s subscription) subscription {
	s.clientID, s.clientHost = h.ClientID, h.ClientHost
	s.instanceID, s.rackID, s.assignor = cmp.Or(h.InstanceID, s.instanceID), cmp.Or(h.RackID, s.rackID), cmp.Or(h.ServerAssignor, s.assignor)
	if h.RebalanceTimeoutMillis != unchangedTimeout {
		s.rebalanceTimeoutMS = h.RebalanceTimeoutMillis
	}
	if h.SubscribedTopicNames != nil {
		s.topicNames = slices.Compact(slices.Sorted(slices.Values(h.SubscribedTopicNames)))
	}
	if h.SubscribedTopicRegex != nil {
		s.pattern = *h.SubscribedTopicRegex
	}
	return s
}

// isFull reports whether the heartbeat has all its fields, as it does after an error or a lost answer.
func (h Heartbeat) isFull() bool {
	hasSubscription := h.SubscribedTopicNames != nil || h.SubscribedTopicRegex != nil
	return hasSubscription && h.RebalanceTimeoutMillis != unchangedTimeout && h.Topics != nil
}

// mayOwn reports whether the sender may own a partition that selected accepts. It may own any if it does not say.
func (h Heartbeat) mayOwn(selected func(partition) bool) bool {
	return h.Topics == nil || slices.ContainsFunc(h.Topics, func(t kmsg.ConsumerGroupHeartbeatRequestTopic) bool {
		return slices.ContainsFunc(t.Partitions, func(n int32) bool { return selected(partition{t.TopicID, n}) })
	})
}
