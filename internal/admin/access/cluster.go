package access

import (
	"net"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/security/acls"
)

// OnCluster reports whether a client outside Kafka's protocol may perform op on the cluster.
// A nil Authorizer allows everything.
func OnCluster(a *authorizer.Authorizer, principal string, from net.Addr, op kmsg.ACLOperation) bool {
	return a == nil || a.Allows(acls.Client{Principal: principal, Host: hostOf(from)}, op, kmsg.ACLResourceTypeCluster, acls.ClusterName)
}
