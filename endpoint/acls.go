package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/refusal"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// noACLs returns the error for an ACL request that no broker has answered. Without a relay this
// node is an emulated broker, which has no authorizer.
func (e *Endpoint) noACLs() events.RowError {
	if e.relay == nil {
		return refusal.Row(securityDisabled, "no authorizer is configured on this broker")
	}
	return e.noBroker()
}

// noBroker returns an error after which clients retry.
func (e *Endpoint) noBroker() events.RowError {
	return refusal.Row(kafka.RequestTimedOut, "ACLs are kept by brokers, and none answers on a PLAINTEXT listener named %s", e.listener)
}

const (
	clusterAuthorizationFailed kafka.ErrorCode = 31
	securityDisabled           kafka.ErrorCode = 54
)

// mayAlterCluster returns a refusal unless a broker allows this listener's anonymous clients to
// alter the cluster. It fails only when ctx ends.
func (e *Endpoint) mayAlterCluster(ctx context.Context) (events.RowError, error) {
	if e.relay == nil {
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
		return refusal.Row(clusterAuthorizationFailed, "the brokers' ACLs do not allow User:ANONYMOUS to alter the cluster"), nil
	}
	return events.RowError{}, nil
}

func (e *Endpoint) describeACLs(_ context.Context, req *kmsg.DescribeACLsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.DescribeACLsResponse)
	resp.ErrorCode, resp.ErrorMessage = int16(e.noACLs().Error), message(e.noACLs())
	return resp, nil
}

func (e *Endpoint) createACLs(_ context.Context, req *kmsg.CreateACLsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	for range req.Creations {
		row := kmsg.NewCreateACLsResponseResult()
		row.ErrorCode, row.ErrorMessage = int16(e.noACLs().Error), message(e.noACLs())
		resp.Results = append(resp.Results, row)
	}
	return resp, nil
}

func (e *Endpoint) deleteACLs(_ context.Context, req *kmsg.DeleteACLsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	for range req.Filters {
		row := kmsg.NewDeleteACLsResponseResult()
		row.ErrorCode, row.ErrorMessage = int16(e.noACLs().Error), message(e.noACLs())
		resp.Results = append(resp.Results, row)
	}
	return resp, nil
}
