package access

import (
	"cmp"
	"encoding/binary"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	read            = kmsg.ACLOperationRead
	write           = kmsg.ACLOperationWrite
	create          = kmsg.ACLOperationCreate
	remove          = kmsg.ACLOperationDelete
	alter           = kmsg.ACLOperationAlter
	describe        = kmsg.ACLOperationDescribe
	clusterAction   = kmsg.ACLOperationClusterAction
	describeConfigs = kmsg.ACLOperationDescribeConfigs
	alterConfigs    = kmsg.ACLOperationAlterConfigs
	idempotentWrite = kmsg.ACLOperationIdempotentWrite
)

type resource struct {
	kind kmsg.ACLResourceType
	name string
}

var cluster = resource{kmsg.ACLResourceTypeCluster, acls.ClusterName}

func topic(name string) resource         { return resource{kmsg.ACLResourceTypeTopic, name} }
func group(name string) resource         { return resource{kmsg.ACLResourceTypeGroup, name} }
func transactionalID(id string) resource { return resource{kmsg.ACLResourceTypeTransactionalId, id} }

// granted is the absence of an error.
var granted events.RowError

// denials has the error for each type of resource. For the cluster, Kafka's message shows the broker's
// inner state ("Request Request(processor=6, …) is not authorized."); ours does not.
var denials = map[kmsg.ACLResourceType]events.RowError{
	kmsg.ACLResourceTypeTopic:           {Error: kafka.TopicAuthorizationFailed, Message: "Topic authorization failed."},
	kmsg.ACLResourceTypeGroup:           {Error: apierror.GroupAuthorizationFailed, Message: "Group authorization failed."},
	kmsg.ACLResourceTypeCluster:         {Error: kafka.ClusterAuthorizationFailed, Message: "Cluster authorization failed."},
	kmsg.ACLResourceTypeTransactionalId: {Error: apierror.TransactionalIDAuthorizationFailed, Message: "Transactional Id authorization failed."},
	kmsg.ACLResourceTypeUser:            {Error: apierror.DelegationTokenAuthorizationFailed},
}

var supportedOperations = map[kmsg.ACLResourceType][]kmsg.ACLOperation{
	kmsg.ACLResourceTypeTopic:   {read, write, create, remove, alter, describe, describeConfigs, alterConfigs},
	kmsg.ACLResourceTypeGroup:   {read, remove, describe},
	kmsg.ACLResourceTypeCluster: {create, alter, describe, clusterAction, describeConfigs, alterConfigs, idempotentWrite},
}

// rights answers what the client of one request may do.
type rights struct {
	authorizer *authorizer.Authorizer
	client     acls.Client
	request    kmsg.Key
	reported   bool // only a request's first denial is reported
}

func rightsOf(a *authorizer.Authorizer, request kmsg.Key, principal string, addr net.Addr) rights {
	return rights{authorizer: a, request: request, client: acls.Client{Principal: cmp.Or(principal, acls.Anonymous), Host: hostOf(addr)}}
}

// may reports whether the client has a right that the request can do without.
func (r *rights) may(op kmsg.ACLOperation, res resource) bool {
	return r.authorizer.Allows(r.client, op, res.kind, res.name)
}

// need returns granted, or reports the denial and returns its error.
func (r *rights) need(op kmsg.ACLOperation, res resource) events.RowError {
	if r.may(op, res) {
		return granted
	}
	if !r.reported {
		r.reported = true
		r.authorizer.Denied(authorizer.Denial{Client: r.client, Request: r.request, Operation: op, Type: res.kind, Name: res.name})
	}
	return denials[res.kind]
}

// operations returns the authorized operations on res as a bit set (KIP-430).
func (r *rights) operations(res resource) (bits int32) {
	if res == cluster && !r.may(describe, cluster) {
		return 0
	}
	for _, op := range supportedOperations[res.kind] {
		if r.may(op, res) {
			bits |= 1 << op
		}
	}
	return bits
}

// hostOf returns an IP address as Java prints it, since ACLs compare hosts as text: IPv6
// addresses have all eight groups. It returns "" for any other address.
func hostOf(addr net.Addr) string {
	var at netip.AddrPort
	if tcp, ok := addr.(*net.TCPAddr); ok {
		at = tcp.AddrPort()
	} else if addr != nil {
		at, _ = netip.ParseAddrPort(addr.String())
	}
	ip := at.Addr().Unmap()
	switch {
	case !ip.IsValid():
		return ""
	case ip.Is4():
		return ip.String()
	}
	var groups []string
	for b := ip.AsSlice(); len(b) > 0; b = b[2:] {
		groups = append(groups, strconv.FormatUint(uint64(binary.BigEndian.Uint16(b)), 16))
	}
	return strings.Join(groups, ":")
}
