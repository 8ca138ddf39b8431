package nodesecurity

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// effect returns as text all that a key can change.
func effect(s *Settings, ca *certtest.Authority) string {
	var b strings.Builder
	printTLS := func(c *tls.Config) {
		fmt.Fprintln(&b, c.MinVersion, c.MaxVersion, c.CipherSuites, c.ClientAuth, c.InsecureSkipVerify,
			c.Certificates[0].Leaf.Subject, cmp.Or(c.RootCAs, c.ClientCAs).Equal(ca.Pool()))
	}
	for _, server := range []*wire.ServerSecurity{s.Server("SSL"), s.Server("SASL_SSL")} {
		printTLS(server.TLS)
		name, _ := server.Rules.Name("CN=a")
		fmt.Fprintln(&b, name, server.FailureDelay, server.MaxFrame)
		for _, m := range server.Mechanisms {
			fmt.Fprintln(&b, m.Name, m.MaxLifetime, m.Passwords.Match("broker", "s3cr3t"))
		}
	}
	for _, client := range []*wire.ClientSecurity{s.InterBroker(), s.Control(), s.Quorum()} {
		printTLS(client.TLS)
		if client.SASL != nil {
			fmt.Fprintln(&b, client.SASL.Name(), client.SASL.User())
		}
	}
	fmt.Fprintln(&b, s.Authorizer())
	return b.String()
}

// unusualValues returns a value that no broker knows, and a valid one other than the default.
func unusualValues(t *testing.T, ca *certtest.Authority, k configkeys.Key) []string {
	const foreign = "com.example.Foreign"
	valid := map[string]string{
		clientAuthKey: "required", rulesKey: "RULE:.*/x/", "ssl.protocol": "TLSv1.2", "ssl.enabled.protocols": "TLSv1.3",
		"ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "super.users": "User:x", "allow.everyone.if.no.acl.found": "true",
		jaasKey: strings.ReplaceAll(plainEntry, "broker", "other"), mechanismsKey: "PLAIN,SCRAM-SHA-512", interBrokerProtocolKey: "SSL",
	}[k.Name]
	switch {
	case k.Name == "ssl.keystore.location":
		valid = ca.Issue(t, "other").KeyStore(t, certtest.PEM)
	case k.Type == kafka.BooleanConfig:
		valid = "true"
	case k.Whole():
		valid = "777"
	}
	return slices.Compact([]string{foreign, cmp.Or(valid, foreign)})
}

// A broker must not run open because a key was overlooked.
func TestEverySecurityKeyHasAnEffectOrIsRefused(t *testing.T) {
	// Kafka does not read these either. They cannot open a listener, and are reported as unused.
	unread := []string{jaasKey, ofSASL + jaasKey, ofSASL + rulesKey, "listener.name.sasl_ssl.oauthbearer." + jaasKey, "listener.name.sasl_ssl.oauthbearer." + reauthKey}
	prefixes := []string{"", "listener.name.ssl.", ofSASL, ofSASL + "plain.", ofSASL + "oauthbearer.", ofSASL + "plian.",
		"listener.name.plaintext.", "listener.name.SASL_SSL.", "listener.name.typo."}
	// This is independent of Key.Security, so that a key missing there is noticed.
	aboutSecurity := regexp.MustCompile(`ssl|sasl|security|auth|principal|token|acl|super|policy\.class`)
	// These only tune features that are refused, or Java's random numbers. A warning names them.
	tuning := regexp.MustCompile(`^(sasl\.kerberos|sasl\.login\.(connect|read|refresh|retry)|delegation\.token\.(expiry|max)|ssl\.allow|ssl\.secure\.random)\.`)

	ca := certtest.NewAuthority(t)
	locked := lockedKeys(t, ca) + "control.plane.listener.name=SSL|controller.listener.names=SASL_SSL|sasl.mechanism.controller.protocol=PLAIN|" +
		ofSASL + "scram-sha-512.sasl.jaas.config=ScramLoginModule required;|"
	withPasswords := "ssl.keystore.location=" + ca.Issue(t, "broker").KeyStore(t, certtest.JKS) + "|ssl.keystore.password=" + certtest.Password +
		"|ssl.truststore.location=" + ca.TrustStore(t, certtest.JKS) + "|"
	locked += withPasswords
	usual, tested := effect(mustLoad(t, locked), ca), 0
	for k := range configkeys.All() {
		if !aboutSecurity.MatchString(k.Name) || strings.HasPrefix(k.Name, "zookeeper.") || k.Is(configkeys.Own) {
			continue
		}
		tested++
		for _, value := range unusualValues(t, ca, k) {
			for _, prefix := range prefixes {
				name, text := prefix+k.Name, locked
				if strings.HasSuffix(value, ".pem") {
					text = strings.TrimSuffix(locked, withPasswords)
				}
				if strings.HasPrefix(k.Name, "sasl.oauthbearer.") {
					if _, err := Load(source(text + mechanismsKey + "=PLAIN,OAUTHBEARER|" + name + "=" + value)); !strings.HasPrefix(fmt.Sprint(err), name+": ") {
						t.Errorf("%s=%s with OAUTHBEARER: %v", name, value, err)
					}
					continue
				}
				s, err := Load(source(text + name + "=" + value))
				switch e, refused := errors.AsType[*Error](err); {
				case refused && (e.Key != name || k.Secret() && strings.Contains(e.Error(), value)):
					t.Errorf("%s=%s is refused with %v", name, value, err)
				case tuning.MatchString(k.Name) && configkeys.Ignored(name, value, configkeys.Everything):
				case !refused && k.Name == sasl.ServiceNameKey && slices.Contains(s.Unused, name): // only a hidden controller reads it
				case !refused && effect(s, ca) == usual && !(slices.Contains(unread, name) && slices.Contains(s.Unused, name)):
					t.Errorf("%s=%s has no effect and is not refused", name, value)
				}
			}
		}
	}
	if tested < 70 {
		t.Errorf("only %d keys were tested", tested)
	}
}
