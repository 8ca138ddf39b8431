package securedclients

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"strings"
)

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"
	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
)

// login describes how a client connects, independently of its library.
type login struct {
	addr string // set when the step runs
	file string // Java's properties, in place of all other fields but trust, which is then PKCS12

	tls, anyHost bool
	trust, key   string // PEM files

	mechanism, user, password string
	token                     string // in place of one that the client makes for user
	nextUser                  string // re-authenticates in place of user
	actAs                     string // the authorization id
	delegation                bool   // tokenauth=true
}

// user returns a login with the right password.
func user(mechanism, name string) login {
	return login{mechanism: mechanism, user: name, password: name + "-pw"}
}

func (l login) with(change func(*login)) login {
	change(&l)
	return l
}

func unsecuredToken(claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(`{"alg":"none"}`)) + "." + encode([]byte(claims)) + "."
}

// config adds the keys that both libraries share to p and drops empty values.
// The programs of testdata turn token and next.user into callbacks.
func (l login) config(p map[string]string) map[string]string {
	protocol := "PLAINTEXT"
	if l.tls {
		protocol = "SSL"
	}
	if l.mechanism != "" {
		protocol = "SASL_" + protocol
	}
	maps.Copy(p, map[string]string{
		"bootstrap.servers": l.addr, "security.protocol": protocol, "sasl.mechanism": l.mechanism, "token": l.token, "next.user": l.nextUser,
	})
	maps.DeleteFunc(p, func(_, value string) bool { return value == "" })
	return p
}

func (l login) java() map[string]string {
	if l.file != "" && l.trust != "" {
		return map[string]string{"file": l.file, "ssl.truststore.type": "PKCS12", "ssl.truststore.location": l.trust, "ssl.truststore.password": "changeit"}
	}
	if l.file != "" {
		return map[string]string{"file": l.file}
	}
	p := l.config(map[string]string{})
	for store, path := range map[string]string{"ssl.truststore": l.trust, "ssl.keystore": l.key} {
		if path != "" {
			p[store+".location"], p[store+".type"] = path, "PEM"
		}
	}
	if l.anyHost {
		p["ssl.endpoint.identification.algorithm"] = ""
	}
	switch {
	case l.mechanism == "PLAIN":
		p["sasl.jaas.config"] = fmt.Sprintf("%s username=%q password=%q;", plainModule, l.user, l.password)
	case strings.HasPrefix(l.mechanism, "SCRAM"):
		p["sasl.jaas.config"] = fmt.Sprintf("%s username=%q password=%q tokenauth=%t;", scramModule, l.user, l.password, l.delegation)
	case l.mechanism == "OAUTHBEARER": // clients with equal entries would share a token
		p["sasl.jaas.config"] = fmt.Sprintf("%s unsecuredLoginStringClaim_sub=%q;", oauthModule, cmp.Or(l.token, l.user))
	}
	return p
}

func (l login) librdkafka() map[string]string {
	p := l.config(map[string]string{"ssl.ca.location": l.trust, "ssl.certificate.location": l.key, "ssl.key.location": l.key})
	if l.anyHost {
		p["ssl.endpoint.identification.algorithm"] = "none"
	}
	p["broker.address.family"] = "v4" // nothing listens on the IPv6 address of localhost
	switch {
	case l.mechanism == "" || l.token != "":
	case l.mechanism == "OAUTHBEARER":
		p["enable.sasl.oauthbearer.unsecure.jwt"], p["sasl.oauthbearer.config"] = "true", "principal="+l.user
	default:
		p["sasl.username"], p["sasl.password"] = l.user, l.password
	}
	return p
}
