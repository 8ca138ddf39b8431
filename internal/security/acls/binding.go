package acls

import (
	"cmp"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// Anonymous is the principal of a client that has not authenticated.
	Anonymous = "User:ANONYMOUS"
	// AnyUser is the principal of an Entry that applies to every client.
	AnyUser = "User:*"
	// Wildcard stands for every host in an Entry and for every name in a literal Pattern.
	Wildcard = "*"
	// ClusterName is the name of the only resource of type Cluster.
	ClusterName = "kafka-cluster"
)

// Pattern selects the resources that ACLs apply to.
type Pattern struct {
	Type     kmsg.ACLResourceType
	Name     string
	Prefixed bool
}

// PatternType returns LITERAL or PREFIXED.
func (p Pattern) PatternType() kmsg.ACLResourcePatternType {
	if p.Prefixed {
		return kmsg.ACLResourcePatternTypePrefixed
	}
	return kmsg.ACLResourcePatternTypeLiteral
}

// Compare orders patterns by resource type, name and pattern type.
func (p Pattern) Compare(q Pattern) int {
	return cmp.Or(cmp.Compare(p.Type, q.Type), cmp.Compare(p.Name, q.Name), cmp.Compare(p.PatternType(), q.PatternType()))
}

func (p Pattern) covers(name string) bool {
	if p.Prefixed {
		return strings.HasPrefix(name, p.Name)
	}
	return p.Name == name || p.Name == Wildcard
}

// Entry allows or denies an operation to a principal that connects from a host.
type Entry struct {
	Principal string
	Host      string
	Operation kmsg.ACLOperation
	Deny      bool
}

// Permission returns ALLOW or DENY.
func (e Entry) Permission() kmsg.ACLPermissionType {
	if e.Deny {
		return kmsg.ACLPermissionTypeDeny
	}
	return kmsg.ACLPermissionTypeAllow
}

// Binding is one ACL.
type Binding struct {
	Pattern
	Entry
}
