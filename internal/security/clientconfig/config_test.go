package clientconfig

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// In these texts | separates lines, and a later key replaces an earlier one.
const (
	plain = "security.protocol=SASL_PLAINTEXT|sasl.mechanism=PLAIN|"
	alice = plain + `sasl.jaas.config=a.PlainLoginModule required username="alice" password="s3cr3t";|`
	ssl   = "security.protocol=ssl|"
)

func write(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(path, []byte(strings.ReplaceAll(text, "|", "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestBadFiles(t *testing.T) {
	t.Setenv("KAFKA_OPTS", "")
	for _, c := range [][2]string{
		{"security.protocol=TLS", "security.protocol: unknown"},
		{"sasl.password=s3cr3t", "would be PLAINTEXT"},
		{"ssl.truststore.location=x", "would be PLAINTEXT"},
		{"security.protocl=SSL", "security.protocl: unknown"},
		{"client.id=a|\uFEFFsecurity.protocol=SSL", "security.protocol: unknown"},
		{"export security.protocol=SSL", "security.protocol: it is part of another line"},
		{`client.id=a\|security.protocol=SSL`, "security.protocol: it is part of another line"},
		{"security.protocol=SASL_SSL", "Kerberos"},
		{"request.timeout.ms=soon", "request.timeout.ms"},
		{`sasl.password=s3cr3t\uX`, "not a properties file"},
		{"\x00s3cr3t", "not a properties file"},
		{plain, "no credentials"},
		{plain + "sasl.username=alice", "a password"},
		{plain + "sasl.username=alice|sasl.password=${env:X}", "sasl.password: a reference"},
		{plain + `sasl.jaas.config=a.PlainLoginModule required password="s3cr3t"`, "sasl.jaas.config: "},
		{plain + `sasl.jaas.config=a.ScramLoginModule required tokenauth="true";`, "delegation tokens"},
		{alice + "sasl.mechanism=plain", "unknown mechanism"},
		{alice + "sasl.mechanism=OAUTHBEARER", "not for OAUTHBEARER"},
		{alice + "sasl.username=bob", "keep one"},
		{alice + "sasl.login.callback.handler.class=X", "Java classes"},
		{alice + "sasl.oauthbearer.client.secret=s3cr3t", "unsecured tokens"},
		{ssl + "ssl.trustore.location=x", "ssl.trustore.location: unknown"},
		{ssl + "ssl.key.location=s3cr3t", "ssl.key.location: no such file"},
		{ssl + "ssl.ca.location=" + write(t, "|"), "ssl.ca.location: the file is empty"},
		{ssl + "ssl.ca.location=" + write(t, "s3cr3t"), "ssl.ca.location: there is no PEM"},
	} {
		path := write(t, c[0])
		_, err := Read(path, nil)
		if got := fmt.Sprint(err); !strings.HasPrefix(got, path) || !strings.Contains(got, c[1]) || strings.Contains(got, "s3cr3t") {
			t.Errorf("%q: %v, want %q", c[0], err, c[1])
		}
	}
}

func TestSlipsAreNamedUnlessTheyMayHoldAPassword(t *testing.T) {
	const hidden = "(a name that may be a password)"
	for line, want := range map[string]string{
		"bootstrap-server=a:1":                   "bootstrap-server (did you mean bootstrap.servers?)",
		"SECURITY_PROTOCOL=SSL":                  "SECURITY_PROTOCOL (did you mean security.protocol?)",
		"ssl.key.password=":                      "ssl.key.password",
		"ssl.endpoint.identification.algorithm=": "ssl.endpoint.identification.algorithm",
		"bootstrap-server":                       hidden,
		"ssl.key.passwords3cr3t":                 hidden,
		"ssl.key.password\u00a0s3cr3t":           hidden,
	} {
		if c, err := Read(write(t, line), nil); err != nil || fmt.Sprint(c.Ignored) != "["+want+"]" {
			t.Errorf("%q: ignored %q, %v", line, c.Ignored, err)
		}
	}
	if _, err := Read(write(t, "ssl.key.passwords3cr3t=="), nil); err == nil || strings.Contains(err.Error(), "s3cr3t") {
		t.Error(err)
	}
}

func TestOtherKeys(t *testing.T) {
	c, err := Read(write(t, alice+"acks=all|ssl.ca.location=x|s3cr3t|my.s3cr3t|request.timeout.ms=7000|client.id=me"), nil)
	if err != nil || fmt.Sprint(c.Ignored) != "[(a name that may be a password) acks ssl.ca.location]" {
		t.Fatalf("ignored %q, %v", c.Ignored, err)
	}
	client, err := kgo.NewClient(c.Options(time.Minute)...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	if id, timeout := client.OptValue(kgo.ClientID), client.OptValue(kgo.RequestTimeoutOverhead); id != "me" || timeout != 7*time.Second {
		t.Errorf("client id %v, timeout %v", id, timeout)
	}
}

// whoAmI answers Metadata with the client's principal as the cluster id.
type whoAmI struct{}

func (whoAmI) Handle(_ context.Context, r *wire.Request) {
	r.Reply(&kmsg.MetadataResponse{Version: r.Version, ClusterID: new("welcome " + r.Principal)})
}

// connect returns the answer of a new listener to a client, or the explanation of its failure.
func connect(t *testing.T, security wire.ServerSecurity, text string) string {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	table := []wire.APIVersion{{Key: 3, VersionRange: kafka.VersionRange{Max: 8}}, {Key: 18, VersionRange: kafka.VersionRange{Max: 3}}}
	log, _ := test.NewNullLogger()
	defer wire.Serve(ln, whoAmI{}, wire.ServerOptions{Security: &security, Log: log, Table: table}).Close()
	c, err := Read(write(t, text+"|request.timeout.ms=60000|bootstrap.servers="+ln.Addr().String()), java.Decoder{})
	if err != nil {
		t.Fatal(err)
	}
	client, err := kgo.NewClient(c.Options(time.Minute)...)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	resp, err := kmsg.NewPtrMetadataRequest().RequestWith(t.Context(), client) // retries if a reset overtakes the refusal
	if e := c.Explain(err); e != nil {
		return e.Error()
	} else if err != nil {
		t.Fatal("not explained: ", err)
	}
	return *resp.ClusterID
}

func TestConnect(t *testing.T) {
	t.Setenv("KAFKA_OPTS", "-Djava.security.auth.login.config="+write(t, `KafkaClient { a.PlainLoginModule required username="bob" password="b"; };`))
	t.Setenv("TEST_PASSWORD", "s3cr3t")
	ca := certtest.NewAuthority(t)
	withTLS := func(options ...certtest.Option) wire.ServerSecurity {
		return wire.ServerSecurity{TLS: &tls.Config{Certificates: []tls.Certificate{ca.Issue(t, "broker", options...).Certificate}, ClientCAs: ca.Pool()}}
	}
	open, mutual, elsewhere := wire.ServerSecurity{}, withTLS(), withTLS(certtest.Hosts("other.test"))
	mutual.TLS.ClientAuth = tls.RequireAndVerifyClientCert
	withSASL := wire.ServerSecurity{Mechanisms: []sasl.Mechanism{{Name: sasl.OAuthBearer},
		{Name: sasl.Plain, Passwords: sasl.NewPasswords(map[string]string{"alice": "s3cr3t", "bob": "b"})}}}
	trust, pem := ssl+"ssl.ca.location="+ca.TrustStore(t, certtest.PEM)+"|", ca.Issue(t, "carol").KeyStore(t, certtest.PEM)
	jks := func(options ...certtest.Option) string {
		return trust + "ssl.keystore.password=" + certtest.Password + "|ssl.keystore.location=" + ca.Issue(t, "dave", options...).KeyStore(t, certtest.JKS)
	}
	for _, c := range []struct {
		name       string
		listener   wire.ServerSecurity
		text, want string
	}{
		{"PLAIN", withSASL, alice, "welcome User:alice"},
		{"JAAS file", withSASL, plain, "welcome User:bob"},
		{"reference", withSASL, "security.protocol=sasl_plaintext|sasl.mechanisms=PLAIN|sasl.username=alice|sasl.password=${env:TEST_PASSWORD}|" +
			"config.providers=env|config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider", "welcome User:alice"},
		{"token", withSASL, plain + `sasl.mechanism=OAUTHBEARER|sasl.jaas.config=a.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="eve";`, "welcome User:eve"},
		{"PEM", mutual, trust + "ssl.key.location=" + pem + "|ssl.certificate.location=" + pem, "welcome User:CN=carol"},
		{"JKS", mutual, jks(), "welcome User:CN=dave"},
		{"any host", elsewhere, trust + "ssl.endpoint.identification.algorithm=none", "welcome"},
		{"wrong password", withSASL, plain + "sasl.username=bob|sasl.password=s3cr3t", `"bob" (Authentication failed: Invalid username or password); check`},
		{"other mechanism", withSASL, alice + "sasl.mechanism=SCRAM-SHA-512", "does not offer the SASL mechanism SCRAM-SHA-512"},
		{"SASL missing", withSASL, "", "as a listener with SASL does"},
		{"SASL unwanted", open, alice, "does not use SASL"},
		{"TLS missing", withTLS(), "", "requires TLS"},
		{"TLS unwanted", open, trust, "connect without TLS"},
		{"wrong host", elsewhere, trust, "not for the host 127.0.0.1"},
		{"expired server", withTLS(certtest.Expired), trust, "expired on"},
		{"foreign server", withTLS(), ssl + "ssl.ca.location=" + certtest.NewAuthority(t).TrustStore(t, certtest.PEM), "unknown authority"},
		{"no certificate", mutual, trust, "requires a client certificate"},
		{"expired client", mutual, jks(certtest.Expired), "client certificate as expired"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if got := connect(t, c.listener, c.text); !strings.Contains(got, c.want) || strings.Contains(got, "s3cr3t") {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
