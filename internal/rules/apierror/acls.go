package apierror

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// NoAuthorizer answers ACL requests on a node without an authorizer (spec/admin-api.md §1).
var NoAuthorizer = Row(SecurityDisabled, "No Authorizer is configured on the broker")

// ACLs returns the response that refuses all of a DescribeAcls, CreateAcls or
// DeleteAcls request. It returns nil for any other request.
func ACLs(req kmsg.Request, why events.RowError) kmsg.Response {
	code, message := int16(why.Error), &why.Message
	switch req := req.(type) {
	case *kmsg.DescribeACLsRequest:
		return &kmsg.DescribeACLsResponse{Version: req.Version, ErrorCode: code, ErrorMessage: message}
	case *kmsg.CreateACLsRequest:
		row := []kmsg.CreateACLsResponseResult{{ErrorCode: code, ErrorMessage: message}}
		return &kmsg.CreateACLsResponse{Version: req.Version, Results: slices.Repeat(row, len(req.Creations))}
	case *kmsg.DeleteACLsRequest:
		row := []kmsg.DeleteACLsResponseResult{{ErrorCode: code, ErrorMessage: message}}
		return &kmsg.DeleteACLsResponse{Version: req.Version, Results: slices.Repeat(row, len(req.Filters))}
	}
	return nil
}
