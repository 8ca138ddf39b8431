package nodesecurity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	ofSASL     = "listener.name.sasl_ssl."
	plainJAAS  = ofSASL + "plain.sasl.jaas.config"
	plainEntry = `PlainLoginModule required username="broker" password="s3cr3t" user_broker="s3cr3t";`
)

// lockedKeys returns the keys of a broker whose peers use SASL_SSL, separated by |.
func lockedKeys(t *testing.T, ca *certtest.Authority) string {
	return "ssl.keystore.location=" + ca.Issue(t, "broker").KeyStore(t, certtest.PEM) + "|ssl.truststore.location=" + ca.TrustStore(t, certtest.PEM) +
		"|security.inter.broker.protocol=SASL_SSL|sasl.enabled.mechanisms=PLAIN|sasl.mechanism.inter.broker.protocol=PLAIN|" +
		plainJAAS + "=" + plainEntry + "|authorizer.class.name=" + configkeys.ACLAuthorizer + "|listeners=SASL_SSL,SSL,PLAINTEXT|"
}

// source parses KEY=VALUE|… The last value wins, and a bare KEY removes it. The key listeners has only names.
func source(text string) Source {
	values := map[string]string{}
	for setting := range strings.SplitSeq(text, "|") {
		if key, value, ok := strings.Cut(setting, "="); ok {
			values[key] = value
		} else {
			delete(values, key)
		}
	}
	listeners := strings.Fields(strings.ReplaceAll(values["listeners"], ",", " "))
	return Source{Keys: values, Listeners: listeners, ControllerOnly: len(listeners) == 0, JAASFile: values[JAASFileKey], Decoder: java.Decoder{}}
}

func mustLoad(t *testing.T, text string) *Settings {
	t.Helper()
	s, err := Load(source(text))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// jaasFile returns the keys that replace sasl.jaas.config by a file.
func jaasFile(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return plainJAAS + "|" + JAASFileKey + "=" + path
}

func TestRefusals(t *testing.T) {
	const location, password, mechanism = "ssl.keystore.location", "ssl.keystore.password", "sasl.mechanism.inter.broker.protocol"
	const jks = location + "=../../security/keystore/testdata/keytool.jks|"
	ca := certtest.NewAuthority(t)
	locked := lockedKeys(t, ca)
	store := func(ca *certtest.Authority, options ...certtest.Option) string {
		return location + "=" + ca.Issue(t, "broker", options...).KeyStore(t, certtest.PEM) + "|"
	}
	serverOnly := func(c *x509.Certificate) { c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth} }
	for _, tc := range []struct{ name, text, key, want string }{
		{"L-043", location + "|listeners=SSL|security.inter.broker.protocol=SSL", location, "needs a key store"},
		{"L-044", ofSASL + location + "=gone.jks", ofSASL + location, "gone.jks"},
		{"L-045", jks + password + "=bad-s3cr3t", password, "incorrect"},
		{"L-046", jks, password, "needs a password"},
		{"L-047", jks + password + "=store-s3cr3t|" + ofSASL + store(ca), password, "no password (listener SASL_SSL)"},
		{"L-048", jks + password + "=store-s3cr3t", "ssl.key.password", "another password"},
		{"L-049 foreign", store(certtest.NewAuthority(t)), location, "unknown authority"},
		{"L-049 expired", store(ca, certtest.Expired), location, "expired on"},
		{"L-049 not for clients", store(ca, serverOnly) + ofSASL + "ssl.client.auth=required", location, "clientAuth"},
		{"L-051", location + "|" + ofSASL + store(ca), location, "needs a key store (listener SSL)"},
		{"L-052 none", plainJAAS, plainJAAS, "'KafkaServer' or 'sasl_ssl.KafkaServer'"},
		{"L-052 no prefix", plainJAAS + "|sasl.jaas.config=" + plainEntry, plainJAAS, "both prefixes"},
		{"L-052 no section", jaasFile(t, "Client {"+plainEntry+"};"), JAASFileKey, "'KafkaServer'"},
		{"L-053", mechanism + "=SCRAM-SHA-256", mechanism, "must be included in sasl.enabled.mechanisms"},
		{"L-054", plainJAAS + "=" + strings.Replace(plainEntry, "s3cr3t", "s3cr3t2", 1), plainJAAS, "user_broker differ"},
		{"L-055", "listeners=FOO", protocolMapKey, "listener FOO"},
		{"L-056 unknown", "authorizer.class.name=X", "authorizer.class.name", "AclAuthorizer"},
		{"L-056 KRaft", "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "authorizer.class.name", "AclAuthorizer"},
		{"L-057", "super.users=User:a;alice", "super.users", "but got alice"},
		{"default mechanism", mechanismsKey, mechanismsKey, "Kerberos"},
		{"no mechanism", mechanismsKey + "=,", mechanismsKey, "needs a mechanism"},
		{"no semicolon", plainJAAS + "=" + strings.TrimSuffix(plainEntry, ";"), plainJAAS, "one entry"},
		{"two entries", plainJAAS + "=" + plainEntry + plainEntry, plainJAAS, "several"},
		{"foreign module", plainJAAS + "=Ldap" + plainEntry, plainJAAS, "PlainLoginModule"},
		{"no own login", plainJAAS + "=PlainLoginModule required;", plainJAAS, "username"},
		{"no JAAS file", plainJAAS + "|" + JAASFileKey + "=gone.conf", JAASFileKey, "readable"},
		{"no such listener", "listeners=SSL", interBrokerProtocolKey, "no listener SASL_SSL"},
		{"protocol mapped away", protocolMapKey + "=SASL_SSL:PLAINTEXT", interBrokerProtocolKey, "another protocol"},
		{"mapped twice", protocolMapKey + "=SSL:SSL,ssl:PLAINTEXT", protocolMapKey, "two protocols"},
		{"misspelled key", "ssl.client.auht=required", "ssl.client.auht", "write ssl.client.auth"},
		{"misspelled key of a mechanism", ofSASL + "plain.sasl.jaas.confg=s3cr3t", ofSASL + "plain.sasl.jaas.confg", "sasl.jaas.config"},
		{"misspelled prefix", "listeners.name.ssl.ssl.client.auth=required", "listeners.name.ssl.ssl.client.auth", "listener.name."},
		{"ACLs elsewhere", "authorizer.zookeeper.url=x", "authorizer.zookeeper.url", "zookeeper.connect"},
		{"hidden without a Kerberos entry", "listeners|" + mechanism, ofSASL + "gssapi." + jaasKey, "'KafkaServer'"},
		{"hidden with a login class", "listeners|" + ofSASL + "plain.sasl.login.class=X", ofSASL + "plain.sasl.login.class", "Java"},
		{"hidden without a protocol", "listeners|security.inter.broker.protocol|inter.broker.listener.name=IN", protocolMapKey, "listener IN"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := Load(source(locked + tc.text))
			if e, ok := errors.AsType[*Error](err); !ok || e.Key != tc.key || !strings.Contains(e.Error(), tc.want) || strings.Contains(e.Error(), "s3cr3t") {
				t.Errorf("got %v, want %s with %q", err, tc.key, tc.want)
			}
		})
	}
}

func TestL050PKCS12WithTheDefaultType(t *testing.T) {
	ca := certtest.NewAuthority(t)
	id := ca.Issue(t, "other")
	s := mustLoad(t, lockedKeys(t, ca)+"ssl.keystore.password="+certtest.Password+"|ssl.keystore.location="+id.KeyStore(t, certtest.PKCS12))
	if c := s.Server("ssl").TLS; !c.Certificates[0].Leaf.Equal(id.Leaf) || !c.ClientCAs.Equal(ca.Pool()) {
		t.Error("the listener does not use the stores")
	}
}

func TestL042ClientAuthOfSASLListeners(t *testing.T) {
	locked := lockedKeys(t, certtest.NewAuthority(t)) + "ssl.client.auth=required|"
	s := mustLoad(t, locked)
	if s.Server("SSL").TLS.ClientAuth != tls.RequireAndVerifyClientCert || s.Server("SASL_SSL").TLS.ClientAuth != tls.NoClientCert || len(s.Warnings) != 1 {
		t.Errorf("the global key must apply to SSL only, with a warning: %q", s.Warnings)
	}
	if got := mustLoad(t, locked+ofSASL+"ssl.client.auth=requested").Server("SASL_SSL").TLS.ClientAuth; got != tls.VerifyClientCertIfGiven {
		t.Errorf("with the listener's key: %v", got)
	}
}

func TestMostSpecificSettingWins(t *testing.T) {
	text := lockedKeys(t, certtest.NewAuthority(t))
	entry := func(user string) string { return strings.ReplaceAll(plainEntry, "broker", user) }
	general := "KafkaServer { ScramLoginModule required; " + entry("u1") + "};"
	for i, more := range []string{
		reauthKey + "=1|" + jaasFile(t, general),
		ofSASL + reauthKey + "=2|" + jaasFile(t, general+"sasl_ssl.KafkaServer {"+entry("u2")+"};"),
		ofSASL + "plain." + reauthKey + "=3|" + plainJAAS + "=" + entry("u3"),
	} {
		text += "|" + more
		s, user := mustLoad(t, text), fmt.Sprint("u", i+1)
		m := s.Server("SASL_SSL").Mechanisms[0]
		if m.MaxLifetime != time.Duration(i+1)*time.Millisecond || s.InterBroker().SASL.User() != user ||
			!m.Passwords.Match(user, "s3cr3t") || m.Passwords.Match(fmt.Sprint("u", i), "s3cr3t") {
			t.Errorf("%s: lifetime %v, user %s", more, m.MaxLifetime, s.InterBroker().SASL.User())
		}
	}
}

func TestEachConnectionHasItsListenersProtocol(t *testing.T) {
	text := lockedKeys(t, certtest.NewAuthority(t)) + "control.plane.listener.name=ssl|controller.listener.names=SASL_PLAINTEXT,SSL|" +
		`sasl.mechanism.controller.protocol=OAUTHBEARER|listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config=OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="q";`
	s := mustLoad(t, text)
	got := []kafka.SecurityProtocol{s.InterBroker().Protocol(), s.Control().Protocol(), s.Quorum().Protocol(), s.Server("PLAINTEXT").Protocol()}
	if !slices.Equal(got, []kafka.SecurityProtocol{kafka.SASLSSL, kafka.SSL, kafka.SASLPlaintext, kafka.Plaintext}) || s.Quorum().SASL.User() != "q" || s.Unused != nil {
		t.Errorf("protocols %v, unused %v", got, s.Unused)
	}
	// A hidden controller needs neither the brokers' Kerberos nor their authorizer.
	s = mustLoad(t, text+"|listeners|sasl.mechanism.inter.broker.protocol|sasl.kerberos.service.name=kafka|authorizer.class.name=X")
	if s.Control().Protocol() != kafka.SSL || s.Authorizer() != nil {
		t.Errorf("hidden: %v, %v", s.Control().Protocol(), s.Authorizer())
	}
}

func TestKeysThatOpenNothingAreAccepted(t *testing.T) {
	locked := lockedKeys(t, certtest.NewAuthority(t))
	for _, text := range []string{
		locked + "sasl.kerberos.service.name=kafka|" + ofSASL + "gssapi.sasl.jaas.config=Krb5LoginModule required;",
		locked + "ssl.secure.random.implementation=SHA1PRNG|sasl.oauthbearer.expected.issuer=x",
		"listeners=IN|" + protocolMapKey + "=IN:PLAINTEXT|inter.broker.listener.name=IN|security.inter.broker.protocol=PLAINTEXT",
		"inter.broker.listener.name=IN|sasl.kerberos.service.name=kafka",
	} {
		mustLoad(t, text)
	}
	if s := mustLoad(t, "listeners=PLAINTEXT|ssl.client.auth=required"); !strings.Contains(fmt.Sprint(s.Warnings), "no listener uses TLS") {
		t.Errorf("warnings: %q", s.Warnings)
	}
}
