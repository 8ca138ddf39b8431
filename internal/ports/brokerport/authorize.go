package brokerport

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// authorizeAll puts the authorizer in front of every handler.
func (p *Port) authorizeAll() {
	node := p.accessNode()
	for key, a := range p.served {
		switch {
		case a.handle == nil:
		case p.controller.ControllerOnly(key):
			a.handle = authorizedByController(a.handle)
		default:
			a.handle = authorized(node, a.handle)
		}
		p.served[key] = a
	}
}

func (p *Port) accessNode() access.Node {
	return access.Node{TopicNames: p.topicNames, AutoCreate: p.settings.bool("auto.create.topics.enable"), UsesFetcher: true,
		ConsumerProtocol: p.consumerProtocol() != nil}
}

func authorized(node access.Node, next handler) handler {
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		switch refused, err := access.Check(l.authorizer, r, node); {
		case errors.Is(err, access.ErrControlDenied):
			r.ReplyControl(deniedControl(r.Control))
		case err != nil:
			return err
		case refused != nil:
			r.Reply(refused)
		default:
			return next(l, ctx, r)
		}
		return nil
	}
}

// authorizedByController leaves the check to the endpoint or the KRaft controller. The latter
// believes the principal that this broker names, so an Envelope's sender is checked here.
func authorizedByController(next handler) handler {
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		if refused := access.CheckEnvelope(l.authorizer, r); refused != nil {
			r.Reply(refused)
			return nil
		}
		return next(l, ctx, r)
	}
}

func deniedControl(req control.Request) control.Response {
	resp := control.Response{Error: kafka.ClusterAuthorizationFailed, Errors: map[kafka.TopicPartition]kafka.ErrorCode{}}
	switch req := req.(type) {
	case *control.LeaderAndISRRequest:
		for _, p := range req.Partitions {
			resp.Errors[p.TopicPartition] = resp.Error
		}
	case *control.StopReplicaRequest:
		for _, p := range req.Partitions {
			resp.Errors[p.TopicPartition] = resp.Error
		}
	}
	return resp
}

func (p *Port) topicNames(refs []events.TopicRef) ([]string, error) {
	names, cache := make([]string, len(refs)), p.node.Metadata()
	for i, ref := range refs {
		if t := cachedTopic(cache, ref); t != nil {
			names[i] = t.Name
		}
	}
	return names, nil
}
