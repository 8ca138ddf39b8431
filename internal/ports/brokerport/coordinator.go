package brokerport

import (
	"context"
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The key types of FindCoordinator.
const (
	groupCoordinator       = 0
	transactionCoordinator = 1
	shareCoordinator       = 2
)

// coordinator is the answer for one key.
type coordinator struct {
	code    kafka.ErrorCode
	message string
	node    kafka.BrokerID
	kafka.Endpoint
}

// findCoordinator answers FindCoordinator (spec/admin-api.md §8).
func (l *Listener) findCoordinator(ctx context.Context, clientID string, req *kmsg.FindCoordinatorRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
	if req.Version < 4 {
		c := l.coordinatorOf(ctx, clientID, req.CoordinatorType, req.CoordinatorKey)
		resp.ErrorCode, resp.NodeID, resp.Host, resp.Port = int16(c.code), int32(c.node), c.Host, c.Port
		if c.code != kafka.NoError {
			resp.ErrorMessage = new(c.message)
		}
		return resp, ctx.Err()
	}
	for _, key := range req.CoordinatorKeys {
		c := l.coordinatorOf(ctx, clientID, req.CoordinatorType, key)
		row := kmsg.NewFindCoordinatorResponseCoordinator()
		row.Key, row.ErrorCode, row.NodeID, row.Host, row.Port = key, int16(c.code), int32(c.node), c.Host, c.Port
		if c.code != kafka.NoError {
			row.ErrorMessage = new(c.message)
		}
		resp.Coordinators = append(resp.Coordinators, row)
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	return resp, nil
}

func (l *Listener) coordinatorOf(ctx context.Context, clientID string, kind int8, key string) coordinator {
	refuse := func(code kafka.ErrorCode, message string) coordinator {
		return coordinator{code: code, message: message, node: -1, Endpoint: kafka.Endpoint{Port: -1}}
	}
	cache, topic := l.node.Metadata(), groups.Topic
	switch kind {
	case groupCoordinator:
	case transactionCoordinator:
		topic = kafka.TransactionTopic
	case shareCoordinator:
		l.warnOnce(clientID, "asks for a share group, which needs Kafka 4; use a consumer with group.protocol=classic")
		return refuse(kafka.CoordinatorNotAvailable, "share groups are not offered here")
	default:
		return refuse(kafka.InvalidRequest, "there is no such kind of coordinator")
	}
	t := cache.Topic(topic)
	if t == nil {
		l.createTopic(ctx, topic, asker{kmsg.FindCoordinator, clientID}, nil) // it logs failures, and the client retries
		return refuse(kafka.CoordinatorNotAvailable, "the topic "+topic+" is being created")
	}
	p := findPartition(t, kafka.GroupPartition(key, int32(len(t.Partitions))))
	if p != nil {
		for _, b := range cache.Brokers() {
			if ep, ok := b.Endpoint(l.name); ok && b.ID == p.Leader {
				return coordinator{node: b.ID, Endpoint: ep}
			}
		}
	}
	return refuse(kafka.CoordinatorNotAvailable, "no broker leads the key's partition of "+topic)
}

// coordinate passes a request to the group coordinator.
func (l *Listener) coordinate(_ context.Context, r *wire.Request) error {
	host, _, err := net.SplitHostPort(r.Remote.String())
	if err != nil {
		host = r.Remote.String()
	}
	request := groups.Request{Request: r.Kafka, ClientID: r.ClientID, ClientHost: host, Reply: r.Reply}
	switch req := r.Kafka.(type) {
	case *kmsg.JoinGroupRequest:
		hasConsumers := l.askForConsumers(req.Group)
		request.Reply = func(resp kmsg.Response) {
			l.explainJoin(r.ClientID, req, resp.(*kmsg.JoinGroupResponse), hasConsumers.Load())
			r.Reply(resp)
		}
	case *kmsg.ConsumerGroupHeartbeatRequest:
		if l.authorizer != nil {
			request.Request = consumergroup.Authorized{ConsumerGroupHeartbeatRequest: req, MayDescribe: access.MayDescribe(l.authorizer, r)}
		}
		request.Reply = func(resp kmsg.Response) {
			l.explainHeartbeat(r.ClientID, req, resp.(*kmsg.ConsumerGroupHeartbeatResponse))
			r.Reply(resp)
		}
	}
	l.node.Coordinate(request)
	return nil
}
