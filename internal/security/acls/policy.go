package acls

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Client identifies the sender of a request.
type Client struct {
	Principal string // such as "User:alice"
	Host      string // the IP address as Java prints it
}

// Policy is an authorizer's configuration.
type Policy struct {
	SuperUsers   []string // super.users, such as "User:admin"
	AllowIfNoACL bool     // allow.everyone.if.no.acl.found
}

// IsSuperUser reports whether a principal may do everything, regardless of ACLs.
func (p Policy) IsSuperUser(principal string) bool { return slices.Contains(p.SuperUsers, principal) }

// Allows reports whether c may perform op on a resource.
func (p Policy) Allows(s *Set, c Client, op kmsg.ACLOperation, t kmsg.ACLResourceType, name string) bool {
	if p.IsSuperUser(c.Principal) {
		return true
	}
	found, allowed := false, false
	for _, list := range s.applying(t, name) {
		if list.denies(c, op) {
			return false
		}
		found = found || len(list.Entries) > 0
		allowed = allowed || list.allows(c, op)
	}
	return allowed || !found && p.AllowIfNoACL
}

// AllowsAny reports whether c may perform op on at least one resource of a type.
func (p Policy) AllowsAny(s *Set, c Client, op kmsg.ACLOperation, t kmsg.ACLResourceType) bool {
	switch {
	case p.IsSuperUser(c.Principal):
		return true
	case s.lists[Pattern{t, Wildcard, false}].denies(c, op):
		return false
	case p.AllowIfNoACL:
		return true
	}
	for pattern, list := range s.lists {
		if pattern.Type == t && list.allows(c, op) && !s.deniesAll(pattern, c, op) {
			return true
		}
	}
	return false
}

// deniesAll reports whether one Deny other than the wildcard's covers every resource of p.
func (s *Set) deniesAll(p Pattern, c Client, op kmsg.ACLOperation) bool {
	if p.Name == Wildcard && !p.Prefixed {
		return false
	}
	for other, list := range s.applying(p.Type, p.Name) {
		if (other.Prefixed || !p.Prefixed) && list.denies(c, op) {
			return true
		}
	}
	return false
}

func (l List) denies(c Client, op kmsg.ACLOperation) bool {
	return l.Unknown || slices.ContainsFunc(l.Entries, func(e Entry) bool {
		return e.Deny && (e.Operation == op || e.Operation == kmsg.ACLOperationAll) && e.appliesTo(c)
	})
}

func (l List) allows(c Client, op kmsg.ACLOperation) bool {
	return slices.ContainsFunc(l.Entries, func(e Entry) bool { return !e.Deny && implies(e.Operation, op) && e.appliesTo(c) })
}

func (e Entry) appliesTo(c Client) bool {
	return (e.Principal == c.Principal || e.Principal == AnyUser) && (e.Host == c.Host || e.Host == Wildcard)
}

// implies reports whether an Allow for granted also allows op.
func implies(granted, op kmsg.ACLOperation) bool {
	switch granted {
	case op, kmsg.ACLOperationAll:
		return true
	case kmsg.ACLOperationRead, kmsg.ACLOperationWrite, kmsg.ACLOperationDelete, kmsg.ACLOperationAlter:
		return op == kmsg.ACLOperationDescribe
	case kmsg.ACLOperationAlterConfigs:
		return op == kmsg.ACLOperationDescribeConfigs
	default:
		return false
	}
}
