package digestmd5

import (
	"cmp"
	"crypto/md5"
	"crypto/subtle"
	"errors"
	"fmt"
	"strings"
)

// ZooKeeper's clients have these two built in.
const (
	realm = "zk-sasl-md5"
	uri   = "zookeeper/" + realm
)

// Challenge returns the server's first token.
func Challenge(nonce string) string {
	return fmt.Sprintf("realm=%s,nonce=%s,charset=utf-8,algorithm=md5-sess", quote(realm), quote(nonce))
}

// Respond returns the client's response to a challenge, and the proof with which the server must answer.
func Respond(challenge, user, password, clientNonce string) (response, proof string, err error) {
	offer := directives(challenge)
	if offer["nonce"] == "" || offer["algorithm"] != "md5-sess" {
		return "", "", errors.New("the server does not offer SASL DIGEST-MD5")
	}
	fields := fmt.Sprintf("charset=utf-8,username=%s,realm=%s,nonce=%s,nc=00000001,cnonce=%s,digest-uri=%s,maxbuf=65536",
		quote(user), quote(realm), quote(offer["nonce"]), quote(clientNonce), quote(uri))
	d := directives(fields)
	return fields + ",response=" + digest("AUTHENTICATE", d, password) + ",qop=auth", "rspauth=" + digest("", d, password), nil
}

func quote(s string) string { return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"` }

// Verify checks a client's response. It returns the user, and the
// proof that the server knows the password too.
func Verify(response, nonce string, passwords map[string]string) (user, proof string, err error) {
	if len(response) > 4096 { // the RFC's limit
		return "", "", errors.New("the response is too long")
	}
	d := directives(response)
	if d["nonce"] != nonce || d["nc"] != "00000001" || d["cnonce"] == "" || cmp.Or(d["qop"], "auth") != "auth" ||
		d["realm"] != realm || !strings.EqualFold(d["digest-uri"], uri) {
		return "", "", errors.New("the response is not DIGEST-MD5, or does not fit the challenge")
	}
	user = d["username"]
	password, known := passwords[user]
	if subtle.ConstantTimeCompare([]byte(d["response"]), []byte(digest("AUTHENTICATE", d, password))) != 1 || !known {
		return "", "", fmt.Errorf("user %q is unknown, or the password is wrong", user)
	}
	return user, "rspauth=" + digest("", d, password), nil
}

// digest computes the response-value of RFC 2831, section 2.1.2.1.
func digest(method string, d map[string]string, password string) string {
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
