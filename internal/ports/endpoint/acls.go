package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// passACLs leaves a request about ACLs to a broker, unless this node has an authorizer.
func (e *Endpoint) passACLs(ctx context.Context, r *wire.Request) (kmsg.Response, error) {
	switch {
	case e.authorizer != nil:
		return nil, nil
	case kmsg.Key(r.Key) == kmsg.DescribeACLs:
		return e.passRead(ctx, r)
	}
	return e.passChange(ctx, r)
}

// answerACLs answers a request about ACLs that no broker has answered. Without a relay this
// node is an emulated broker itself.
func (e *Endpoint) answerACLs(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if e.authorizer != nil || e.relay == nil {
		return e.authorizer.Answer(ctx, req, e.checkACL)
	}
	return apierror.ACLs(req, e.noBroker()), nil
}

// noBroker returns an error after which clients retry.
func (e *Endpoint) noBroker() events.RowError {
	if e.relay.unchecked {
		return apierror.Row(kafka.RequestTimedOut, "no broker answers, or the controller lacks the brokers' authorizer.class.name")
	}
	return apierror.Row(kafka.RequestTimedOut, "ACLs are kept by brokers, and none answers on a PLAINTEXT listener named %s", e.listener)
}

// mayAlterCluster returns a refusal unless a broker allows this listener's anonymous clients to
// alter the cluster. It fails only when ctx ends.
func (e *Endpoint) mayAlterCluster(ctx context.Context) (events.RowError, error) {
	if e.relay == nil || e.authorizer != nil { // an authorizer has checked the request already
		return events.RowError{}, nil
	}
	req := kmsg.NewPtrMetadataRequest()
	req.Version, req.Topics, req.IncludeClusterAuthorizedOperations = 8, []kmsg.MetadataRequestTopic{}, true
	answer, err := e.pass(ctx, relayedRequest{req: req})
	resp, ok := answer.(*kmsg.MetadataResponse)
	switch {
	case !ok:
		return e.noBroker(), err
	case resp.AuthorizedOperations&(1<<kmsg.ACLOperationAlter) == 0:
		return apierror.Row(kafka.ClusterAuthorizationFailed, "the brokers' ACLs do not allow User:ANONYMOUS to alter the cluster"), nil
	}
	return events.RowError{}, nil
}
