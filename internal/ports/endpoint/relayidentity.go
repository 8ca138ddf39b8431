package endpoint

import (
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A relay with Relay.Listener acts under the node's own name, on another listener than its client.

var errUnchecked = errors.New("the brokers have an authorizer and this controller has none, so it does not pass requests on; " +
	"give it the brokers' authorizer.class.name and super.users, since its listeners ignore ACLs until then")

// requireNoAuthorizer fails if the broker has ACLs that a client could evade through this node.
func (r *relay) requireNoAuthorizer(ctx context.Context, conn *wire.Conn) error {
	resp, err := conn.Request(ctx, &kmsg.DescribeACLsRequest{ResourceType: kmsg.ACLResourceTypeCluster,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny})
	if err != nil || resp.(*kmsg.DescribeACLsResponse).ErrorCode == int16(apierror.NoAuthorizer.Error) {
		return err
	}
	r.warned.Do(func() { r.log.Error(errUnchecked) })
	return errUnchecked
}

// refuseUnchecked answers a request that a broker would have checked against its ACLs. It returns
// nil for those that clients need to find the brokers.
func refuseUnchecked(req kmsg.Request) kmsg.Response {
	switch req.(type) {
	case *kmsg.MetadataRequest, *kmsg.DescribeClusterRequest, *kmsg.FindCoordinatorRequest:
		return nil
	}
	return apierror.All(req, apierror.Row(kafka.ClusterAuthorizationFailed, "the controller cannot check ACLs; give it the brokers' authorizer.class.name"))
}

// readdress replaces the addresses in a broker's response by those of the client's listener. It
// removes the nodes that are not known to have that listener.
func (n nodes) readdress(resp kmsg.Response) {
	unlisted := func(id int32) bool {
		_, ok := n.listed[kafka.BrokerID(id)]
		return !ok
	}
	move := func(id int32, host *string, port *int32) {
		*host, *port = n.listed[kafka.BrokerID(id)].Host, n.listed[kafka.BrokerID(id)].Port
	}
	coordinator := func(code *int16, id *int32, host *string, port *int32) {
		if *code == 0 && unlisted(*id) {
			*code, *id, *host, *port = int16(kafka.CoordinatorNotAvailable), -1, "", -1
		} else if *code == 0 {
			move(*id, host, port)
		}
	}
	switch resp := resp.(type) {
	case *kmsg.MetadataResponse:
		resp.Brokers = slices.DeleteFunc(resp.Brokers, func(b kmsg.MetadataResponseBroker) bool { return unlisted(b.NodeID) })
		for i, b := range resp.Brokers {
			move(b.NodeID, &resp.Brokers[i].Host, &resp.Brokers[i].Port)
		}
		if unlisted(resp.ControllerID) {
			resp.ControllerID = int32(kafka.NoController)
		}
	case *kmsg.DescribeClusterResponse:
		resp.Brokers = slices.DeleteFunc(resp.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return unlisted(b.NodeID) })
		for i, b := range resp.Brokers {
			move(b.NodeID, &resp.Brokers[i].Host, &resp.Brokers[i].Port)
		}
		if unlisted(resp.ControllerID) {
			resp.ControllerID = int32(kafka.NoController)
		}
	case *kmsg.FindCoordinatorResponse:
		if resp.Version < 4 {
			coordinator(&resp.ErrorCode, &resp.NodeID, &resp.Host, &resp.Port)
		}
		for i := range resp.Coordinators {
			c := &resp.Coordinators[i]
			coordinator(&c.ErrorCode, &c.NodeID, &c.Host, &c.Port)
		}
	}
}
