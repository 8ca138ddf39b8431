package zkstore

import (
	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/znodeacl"
)

// ACL is one entry of a node's ACL. For its fields, run:
//
//	go doc github.com/zkcontroller/zkcontroller/internal/protocol/zkwire ACL
type ACL = zkwire.ACL

// aclFor returns the ACL for a new node; path is without the chroot. With SecureACL it is
// creator-all and world-read, or only the former for nodes that hold secrets
// (spec/controller.md §1.0).
func (s *Session) aclFor(path string) []zk.ACL {
	switch {
	case s.acls.given != nil:
		return slicesx.Map(s.acls.given(path), func(a zkwire.ACL) zk.ACL { return zk.ACL(a) })
	case !s.opt.SecureACL && !s.acls.copied || znodeacl.Open(path):
		return s.acls.open
	case znodeacl.Secret(path):
		return s.acls.secret
	}
	return s.acls.secure
}

type aclSet struct {
	open, secure, secret []zk.ACL
	copied               bool                           // by ProtectLike
	given                func(path string) []zkwire.ACL // see Options.ACL
}

func newACLs(given func(string) []zkwire.ACL) aclSet {
	creator := zk.AuthACL(zk.PermAll)
	return aclSet{
		open:   zk.WorldACL(zk.PermAll),
		secure: append(creator[:len(creator):len(creator)], zk.WorldACL(zk.PermRead)...),
		secret: creator,
		given:  given,
	}
}

// aclBytes returns the size of an ACL list on the wire.
func aclBytes(acl []zk.ACL) int {
	n := 4
	for _, a := range acl {
		n += 4 + 4 + len(a.Scheme) + 4 + len(a.ID)
	}
	return n
}
