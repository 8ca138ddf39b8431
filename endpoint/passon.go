package endpoint

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// What is passed on to live brokers, and when.

// passing answers a request by a broker. A nil response means that no broker has
// an answer: the endpoint gives its own.
type passing func(e *Endpoint, ctx context.Context, r *wire.Request) (kmsg.Response, error)

// passLook passes on what changes nothing, or comes to the same when it is done twice.
func (e *Endpoint) passLook(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	return e.pass(ctx, passed{clientID: r.ClientID, req: r.Kafka, raw: r})
}

// passChange passes on what may be done once only.
func (e *Endpoint) passChange(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	return e.pass(ctx, passed{clientID: r.ClientID, req: r.Kafka, raw: r, once: true})
}

func (e *Endpoint) pass(ctx context.Context, p passed) (kmsg.Response, error) {
	c, err := e.describe(ctx, nil)
	if err != nil {
		return nil, err
	}
	resp, err := e.relay.ask(ctx, c.Brokers, p)
	switch {
	case err == nil:
		return resp, nil
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case errors.Is(err, errOutcomeUnknown):
		// The client shall look whether it was done. Kafka closes connections, too, on
		// what it cannot answer.
		return nil, err
	}
	return nil, nil
}

// passMetadata answers Metadata by what the controller knows. Topics that are to be
// created because they are asked for are left to a broker, which knows whether,
// and what they are like; so are authorized operations, and everything that a
// controller standing by is asked.
func (e *Endpoint) passMetadata(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	req, ok := r.Kafka.(*kmsg.MetadataRequest)
	if !ok {
		return nil, nil
	}
	create, elsewhere := req.Version < 4 || req.AllowAutoTopicCreation, false
	resp, err := AnswerMetadata(ctx, req, e.listener, func(ctx context.Context, refs []events.TopicRef, all bool) (events.Cluster, error) {
		c, err := e.look(ctx, refs, all)
		elsewhere = c.Controller != e.id || req.IncludeClusterAuthorizedOperations || req.IncludeTopicAuthorizedOperations
		for i, t := range c.Topics {
			elsewhere = elsewhere || create && !all && i < len(refs) && refs[i].Name != "" && t.Error == kafka.UnknownTopicOrPartition
		}
		return c, err
	})
	if err != nil || !elsewhere {
		return resp, err
	}
	return e.passLook(ctx, r)
}

// passConfigs asks a broker for all but our own configuration: what topics inherit
// is set at the brokers.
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
		return e.passLook(ctx, r)
	}
	told, err := e.pass(ctx, passed{clientID: r.ClientID, req: &theirs})
	if told == nil || err != nil {
		return nil, err
	}
	resp, err := e.describeConfigs(ctx, &own)
	if err != nil {
		return nil, err
	}
	all, ok := resp.(*kmsg.DescribeConfigsResponse)
	if more, same := told.(*kmsg.DescribeConfigsResponse); ok && same {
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

// passAuthorized passes DescribeCluster on if it asks what only an authorizer knows.
func (e *Endpoint) passAuthorized(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	if req, ok := r.Kafka.(*kmsg.DescribeClusterRequest); ok && req.IncludeClusterAuthorizedOperations {
		return e.passLook(ctx, r)
	}
	return nil, nil
}
