package zkserver

import (
	"cmp"
	"crypto/md5"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/zkwire"
)

// ZooKeeper's clients have these two built in.
const (
	saslRealm = "zk-sasl-md5"
	saslURI   = "zookeeper/" + saslRealm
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
		answer = fmt.Appendf(nil, "realm=%q,nonce=%q,charset=utf-8,algorithm=md5-sess", saslRealm, c.nonce)
	default:
		user, proof, err := verifyDigestMD5(string(token), c.nonce, access.SASLUsers)
		c.nonce = ""
		if err != nil {
			c.logClientError("a client failed to log in by SASL", err)
			code, c.closing = zkwire.ErrAuthFailed, true
			if slices.Contains(access.Enforce, "sasl") {
				code = zkwire.ErrSessionClosedNeedsSASL
			}
			break
		}
		answer = []byte("rspauth=" + proof)
		c.identify(Identity{Scheme: "sasl", ID: user})
		if slices.Contains(access.SASLSupers, user) {
			c.identify(Identity{Scheme: "super"})
		}
	}
	m := c.begin(xid, 0, code)
	c.out = zkwire.AppendBuffer(c.out, answer)
	c.finish(m)
}

// verifyDigestMD5 checks a client's response. It returns the user, and the
// proof that the server knows the password too.
func verifyDigestMD5(response, nonce string, passwords map[string]string) (user, proof string, err error) {
	if len(response) > 4096 { // the RFC's limit
		return "", "", errors.New("the response is too long")
	}
	d := directives(response)
	if d["nonce"] != nonce || d["nc"] != "00000001" || d["cnonce"] == "" || cmp.Or(d["qop"], "auth") != "auth" ||
		d["realm"] != saslRealm || !strings.EqualFold(d["digest-uri"], saslURI) {
		return "", "", errors.New("the response is not DIGEST-MD5, or does not fit the challenge")
	}
	user = d["username"]
	password, known := passwords[user]
	if subtle.ConstantTimeCompare([]byte(d["response"]), []byte(digestMD5("AUTHENTICATE", d, password))) != 1 || !known {
		return "", "", fmt.Errorf("user %q is unknown, or the password is wrong", user)
	}
	return user, digestMD5("", d, password), nil
}

// digestMD5 computes the response-value of RFC 2831, section 2.1.2.1.
func digestMD5(method string, d map[string]string, password string) string {
	hash := func(format string, args ...any) [md5.Size]byte { return md5.Sum(fmt.Appendf(nil, format, args...)) }
	a1 := fmt.Sprintf("%s:%s:%s", hash("%s:%s:%s", latin1(d["username"]), d["realm"], latin1(password)), d["nonce"], d["cnonce"])
	if id, ok := d["authzid"]; ok {
		a1 += ":" + id
	}
	return fmt.Sprintf("%x", hash("%x:%s:%s:%s:auth:%x", hash("%s", a1), d["nonce"], d["nc"], d["cnonce"], hash("%s:%s", method, d["digest-uri"])))
}

// latin1 encodes s in ISO 8859-1 if it fits, as the RFC asks for names and passwords.
func latin1(s string) []byte {
	var b []byte
	for _, r := range s {
		if r > 0xff {
			return []byte(s)
		}
		b = append(b, byte(r))
	}
	return b
}

// directives parses a list of key=value or key="value".
func directives(s string) map[string]string {
	all := map[string]string{}
	var field []byte
	quoted := false
	for i := 0; i <= len(s); i++ {
		switch {
		case i == len(s) || s[i] == ',' && !quoted:
			key, value, _ := strings.Cut(string(field), "=")
			all[strings.ToLower(key)], field = value, field[:0]
		case s[i] == '"':
			quoted = !quoted
		case s[i] == '\\' && quoted && i+1 < len(s):
			i++
			field = append(field, s[i])
		case quoted || s[i] > ' ':
			field = append(field, s[i])
		}
	}
	return all
}

// isPrincipal reports whether an ACL may name id: a plain name, or NAME[/HOST]@REALM.
func isPrincipal(id string) bool {
	name, realm, ok := strings.Cut(id, "@")
	return !ok || strings.Count(name, "/") <= 1 && !strings.ContainsAny(realm, "/@")
}
