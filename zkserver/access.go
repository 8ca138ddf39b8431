package zkserver

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/zkwire"
)

// Access says whom a server believes, and what it asks of them. The zero value
// is Apache's default: digest credentials and addresses, and nothing is asked.
type Access struct {
	SkipACL   bool     // access lists are kept, and nobody is bound by them
	Enforce   []string // a client must have proven an identity of one of these schemes; nil: it need not
	X509      bool     // certificates of clients are identities, and access lists may name them
	X509Super string   // subject of the certificate that may do everything; "": none

	SASL       bool              // access lists may name SASL users
	SASLUsers  map[string]string // passwords for DIGEST-MD5 by user; nil: nobody can log in
	SASLSupers []string          // SASL users that may do everything
}

// knows tells whether a client can prove an identity of a scheme.
func (a *Access) knows(scheme string) bool {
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

// proven tells whether a connection has an identity that is asked for.
func (a *Access) proven(ids []Identity) bool {
	return a.Enforce == nil || slices.ContainsFunc(ids, func(id Identity) bool { return slices.Contains(a.Enforce, id.Scheme) })
}

// enforce ends the connection of a client that asks for something before it has
// said who it is. False: it did.
func (c *conn) enforce(h zkwire.RequestHeader) bool {
	if h.Op == zkwire.OpAuth || h.Op == zkwire.OpSASL || c.s.o.Access.proven(c.who.Identities) {
		return true
	}
	c.s.log.WithField("client", c.nc.RemoteAddr().String()).WithField("schemes", c.s.o.Access.Enforce).
		Warn("a client has not proven who it is, which this server demands; the connection is closed")
	c.reply(h.Xid, 0, zkwire.ErrSessionClosedNeedsSASL)
	c.closing = true
	return false
}
