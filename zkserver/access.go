package zkserver

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// Access configures authentication and authorization. The zero value is Apache's default:
// the schemes digest and ip are supported, and no client has to authenticate.
type Access struct {
	SkipACL   bool     // ACLs are stored but not enforced
	Enforce   []string // clients must authenticate with one of these schemes; nil: not required
	X509      bool     // certificates of clients are identities, and ACLs may name them
	X509Super string   // subject of the certificate that may do everything; "": none

	SASL       bool              // ACLs may name SASL users
	SASLUsers  map[string]string // passwords for DIGEST-MD5 by user; nil: no login succeeds
	SASLSupers []string          // SASL users that may do everything
}

// supports reports whether a client can authenticate with a scheme.
func (a *Access) supports(scheme string) bool {
	switch scheme {
	case "digest", "ip":
		return true
	case "x509":
		return a.X509
	case "sasl":
		return a.SASL && a.SASLUsers != nil
	}
	return false
}

// satisfiedBy reports whether the identities meet the Enforce requirement.
func (a *Access) satisfiedBy(ids []Identity) bool {
	return a.Enforce == nil || slices.ContainsFunc(ids, func(id Identity) bool { return slices.Contains(a.Enforce, id.Scheme) })
}

// enforce reports whether a request may proceed. If the client should have authenticated
// first, it replies with an error and closes the connection.
func (c *conn) enforce(h zkwire.RequestHeader) bool {
	if h.Op == zkwire.OpAuth || h.Op == zkwire.OpSASL || c.s.o.Access.satisfiedBy(c.who.Identities) {
		return true
	}
	c.s.log.WithField("client", c.nc.RemoteAddr().String()).WithField("schemes", c.s.o.Access.Enforce).
		Warn("a client has not authenticated, which this server requires; the connection is closed")
	c.reply(h.Xid, 0, zkwire.ErrSessionClosedNeedsSASL)
	c.closing = true
	return false
}
