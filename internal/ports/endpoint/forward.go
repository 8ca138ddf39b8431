package endpoint

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// relayFunc forwards a request to a broker. After a nil response the endpoint answers it itself.
type relayFunc func(e *Endpoint, ctx context.Context, r *wire.Request) (kmsg.Response, error)

// passRead forwards a request that is read-only or idempotent.
func (e *Endpoint) passRead(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	return e.pass(ctx, relayedRequest{clientID: r.ClientID, req: r.Kafka, raw: r})
}

// passChange forwards a request that must not be repeated.
func (e *Endpoint) passChange(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	return e.pass(ctx, relayedRequest{clientID: r.ClientID, req: r.Kafka, raw: r, once: true})
}

func (e *Endpoint) pass(ctx context.Context, p relayedRequest) (kmsg.Response, error) {
	c, err := e.describe(ctx, nil)
	if err != nil {
		return nil, err
	}
	otherListener := e.relay.listener != e.listener || e.relay.connect != nil
	if e.authorizer != nil || otherListener {
		p.raw = nil // it has the rows that the authorizer removed, and its response would not be decoded
	}
	resp, err := e.relay.ask(ctx, c.Brokers, p)
	switch {
	case err == nil:
		if otherListener {
			nodesOf(c, e.listener).readdress(resp)
		}
		return resp, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, errUnchecked) && !p.optional:
		return refuseUnchecked(p.req), nil
	case errors.Is(err, errOutcomeUnknown):
		// The client must check whether it was applied. Kafka also closes the connection when it cannot answer.
		return nil, err
	}
	return nil, nil
}

// passMetadata answers Metadata from the controller's state. It forwards the request if it may
// create topics, if it asks for authorized operations that only brokers know, or if this node is a standby.
func (e *Endpoint) passMetadata(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	req, ok := r.Kafka.(*kmsg.MetadataRequest)
	if !ok {
		return nil, nil
	}
	create, elsewhere := req.Version < 4 || req.AllowAutoTopicCreation, false
	resp, err := e.answerMetadata(ctx, req, func(ctx context.Context, refs []events.TopicRef, all bool) (events.Cluster, error) {
		c, err := e.look(ctx, refs, all)
		asksForOperations := req.IncludeClusterAuthorizedOperations || req.IncludeTopicAuthorizedOperations
		onlyBrokersKnow := asksForOperations && e.authorizer == nil
		elsewhere = c.Controller != e.id || onlyBrokersKnow
		for i, t := range c.Topics {
			askedByName := !all && i < len(refs) && refs[i].Name != ""
			mayCreate := create && askedByName && t.Error == kafka.UnknownTopicOrPartition
			elsewhere = elsewhere || mayCreate
		}
		return c, err
	})
	if err != nil || !elsewhere {
		return resp, err
	}
	return e.passRead(ctx, r)
}

// passConfigs asks a broker for everything but this node's own configuration, since topics inherit from brokers.
func (e *Endpoint) passConfigs(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	req, ok := r.Kafka.(*kmsg.DescribeConfigsRequest)
	if !ok {
		return nil, nil
	}
	own, theirs := *req, *req
	own.Resources, theirs.Resources = nil, nil
	for _, res := range req.Resources {
		if ofOneNode(res.ResourceType, res.ResourceName) {
			own.Resources = append(own.Resources, res)
		} else {
			theirs.Resources = append(theirs.Resources, res)
		}
	}
	switch {
	case len(theirs.Resources) == 0:
		return nil, nil
	case len(own.Resources) == 0:
		return e.passRead(ctx, r)
	}
	awaitAcks, err := e.pass(ctx, relayedRequest{clientID: r.ClientID, req: &theirs})
	if awaitAcks == nil || err != nil {
		return nil, err
	}
	resp, err := e.describeConfigs(ctx, &own)
	if err != nil {
		return nil, err
	}
	all, ok := resp.(*kmsg.DescribeConfigsResponse)
	if more, same := awaitAcks.(*kmsg.DescribeConfigsResponse); ok && same {
		all.Resources = append(all.Resources, more.Resources...)
	}
	return resp, nil
}

// ofOneNode reports whether a resource is served only by the node that it names.
func ofOneNode(kind kmsg.ConfigResourceType, name string) bool {
	return kind == kmsg.ConfigResourceTypeBroker && name != "" || kind == kmsg.ConfigResourceTypeBrokerLogger
}

// passConfigChanges leaves changes to a broker, which has the authorizer, the policy
// and the keys of its release. A request that names a single node is answered here.
func (e *Endpoint) passConfigChanges(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	own := false
	switch req := r.Kafka.(type) {
	case *kmsg.AlterConfigsRequest:
		for _, res := range req.Resources {
			own = own || ofOneNode(res.ResourceType, res.ResourceName)
		}
	case *kmsg.IncrementalAlterConfigsRequest:
		for _, res := range req.Resources {
			own = own || ofOneNode(res.ResourceType, res.ResourceName)
		}
	}
	if own {
		return nil, nil
	}
	return e.passChange(ctx, r)
}

// passAuthorized forwards DescribeCluster if it asks for authorized operations that only brokers know.
func (e *Endpoint) passAuthorized(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	if req, ok := r.Kafka.(*kmsg.DescribeClusterRequest); ok && req.IncludeClusterAuthorizedOperations && e.authorizer == nil {
		return e.passRead(ctx, r)
	}
	return nil, nil
}
