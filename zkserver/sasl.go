package zkserver

import (
	"crypto/rand"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/digestmd5"
)

// sasl answers one step of DIGEST-MD5 (RFC 2831, authentication only).
func (c *conn) sasl(xid int32, token []byte) {
	access := &c.s.o.Access
	var answer []byte
	code := zkwire.OK
	switch {
	case token == nil: // there is none, or it cannot be read
		c.closing = true
		return
	case access.SASLUsers == nil:
		// Apache answers with a null token, which clients report only as AuthFailed.
		c.s.log.WithField("client", c.host).Warn("a client tries SASL, but this server has no users: name a JAAS file by -Djava.security.auth.login.config in SERVER_JVMFLAGS")
	case c.nonce == "":
		c.nonce = rand.Text()
		answer = []byte(digestmd5.Challenge(c.nonce))
	default:
		user, proof, err := digestmd5.Verify(string(token), c.nonce, access.SASLUsers)
		c.nonce = ""
		if err != nil {
			c.logClientError("a client failed to log in by SASL", err)
			code, c.closing = zkwire.ErrAuthFailed, true
			if slices.Contains(access.Enforce, "sasl") {
				code = zkwire.ErrSessionClosedNeedsSASL
			}
			break
		}
		answer = []byte(proof)
		c.identify(Identity{Scheme: "sasl", ID: user})
		if slices.Contains(access.SASLSupers, user) {
			c.identify(Identity{Scheme: "super"})
		}
	}
	m := c.begin(xid, 0, code)
	c.out = zkwire.AppendBuffer(c.out, answer)
	c.finish(m)
}

// isPrincipal reports whether an ACL may name id: a plain name, or NAME[/HOST]@REALM.
func isPrincipal(id string) bool {
	name, realm, ok := strings.Cut(id, "@")
	return !ok || strings.Count(name, "/") <= 1 && !strings.ContainsAny(realm, "/@")
}
