package devsecurity

import (
	"crypto/tls"
	"fmt"
	"maps"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/certs"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// The listeners of each broker. Those for clients are named after their protocols.
const (
	SASLSSL       = "SASL_SSL"
	SSL           = "SSL"
	SASLPlaintext = "SASL_PLAINTEXT"
	Internal      = "INTERNAL"
)

var listeners = []string{SASLSSL, SSL, SASLPlaintext, Internal}

const (
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required"
	scramModule = "org.apache.kafka.common.security.scram.ScramLoginModule required"
	oauthModule = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required"
)

// Prefix returns the prefix of the keys for one listener.
func Prefix(listener string) string {
	return configkeys.ListenerPrefix + strings.ToLower(listener) + "."
}

// Source returns the nodes' configuration. The given keys replace the defaults, except that the
// nodes always keep their certificate and their rights on the listener Internal.
func (c *Credentials) Source(given map[string]string) nodesecurity.Source {
	all := map[string]string{"authorizer.class.name": "kafka.security.authorizer.AclAuthorizer", "super.users": "User:" + Admin}
	add := func(listener string, group map[string]string) {
		for key, value := range group {
			all[Prefix(listener)+key] = value
		}
	}
	// A group, such as the keys of one store, is replaced as a whole.
	addDefault := func(listener, stem string, group map[string]string) {
		for name := range given {
			if strings.HasPrefix(strings.TrimPrefix(name, Prefix(listener)), stem) {
				return
			}
		}
		add(listener, group)
	}
	addKey := func(listener, key, value string) { addDefault(listener, key, map[string]string{key: value}) }
	trust := map[string]string{"ssl.truststore.type": "PEM", "ssl.truststore.certificates": certs.ChainPEM(c.authority)}
	for _, l := range []string{SASLSSL, SSL} {
		addDefault(l, "ssl.keystore.", keyStore(c.server))
		addDefault(l, "ssl.truststore.", trust)
	}
	addKey(SSL, "ssl.client.auth", "required")
	addKey(SSL, "ssl.principal.mapping.rules", "RULE:^CN=([^,]+)$/$1/,DEFAULT")
	for _, l := range []string{SASLSSL, SASLPlaintext} {
		addKey(l, "sasl.enabled.mechanisms", "SCRAM-SHA-512,SCRAM-SHA-256,PLAIN,OAUTHBEARER")
		add(l, c.loginModules())
	}
	maps.Copy(all, given)
	add(Internal, keyStore(c.node))
	add(Internal, trust)
	add(Internal, map[string]string{"ssl.client.auth": "required", "ssl.principal.mapping.rules": "DEFAULT"})
	for _, key := range []string{"ssl.keystore.location", "ssl.keystore.password", "ssl.key.password", "ssl.truststore.location", "ssl.truststore.password"} {
		if given[key] != "" {
			all[Prefix(Internal)+key] = ""
		}
	}
	all["super.users"] += ";User:CN=" + nodeName
	all["inter.broker.listener.name"] = Internal
	all["listener.security.protocol.map"] = "SASL_SSL:SASL_SSL,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,INTERNAL:SSL"
	return nodesecurity.Source{Keys: all, Listeners: listeners}
}

func keyStore(c tls.Certificate) map[string]string {
	return map[string]string{"ssl.keystore.type": "PEM", "ssl.keystore.key": certs.KeyPEM(c), "ssl.keystore.certificate.chain": certs.ChainPEM(c)}
}

// passwordClaim is the claim that proves a token's subject. Without it anybody could claim to be Admin.
const passwordClaim = "password"

func (c *Credentials) loginModules() map[string]string {
	var known string
	for _, user := range users {
		known += fmt.Sprintf(" user_%s=%q", user, c.passwords[user])
	}
	return map[string]string{
		"scram-sha-256.sasl.jaas.config": scramModule + ";",
		"scram-sha-512.sasl.jaas.config": scramModule + ";",
		"plain.sasl.jaas.config":         plainModule + known + ";",
		"oauthbearer.sasl.jaas.config":   fmt.Sprintf("%s %s=%q%s;", oauthModule, sasl.PasswordClaimOption, passwordClaim, known),
	}
}
