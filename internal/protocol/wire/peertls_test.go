package wire

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/principal"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

func TestServerCertificates(t *testing.T) {
	ca := certtest.NewAuthority(t)
	server := func(options ...certtest.Option) *ServerSecurity {
		return &ServerSecurity{TLS: ca.Config(ca.Issue(t, "localhost", options...))}
	}
	client := func(change func(*tls.Config)) ClientSecurity {
		c := ca.Config()
		change(c)
		return ClientSecurity{TLS: c}
	}
	trusting := ClientSecurity{TLS: ca.Config()}
	tls12 := client(func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 })
	tls13 := func() *ServerSecurity {
		s := server()
		s.TLS.MinVersion = tls.VersionTLS13
		return s
	}
	const aborted = "aborted the TLS handshake"
	try(t, []attempt{
		{"L-030 TLS 1.2", server(), tls12, "as <>", "", ""},
		{"L-030 TLS 1.3", tls13(), trusting, "as <>", "", ""},
		{"no common version", tls13(), tls12, "none of the enabled TLS versions", "protocol version", "ssl.enabled.protocols"},
		{"L-031 other authority", server(), ClientSecurity{TLS: certtest.NewAuthority(t).Config()}, "unknown authority", "", aborted},
		{"L-032 expired", server(certtest.Expired), trusting, "expired on", "has expired", aborted},
		{"L-033 other host", server(certtest.Hosts("other")), trusting, "not for the host 127.0.0.1", "any IP SANs", aborted},
		{"L-033 host not checked", server(certtest.Hosts("other")), client(tlsconn.AcceptAnyHost), "as <>", "", ""},
		{"L-038 no TLS", server(), ClientSecurity{}, "error", "", "without TLS connected to a TLS port"},
		{"L-038 only SASL", server(), ClientSecurity{SASL: token("dan", "600")}, "may expect TLS", "error", "without TLS connected"},
		{"L-039 PLAINTEXT port", nil, trusting, "port without TLS", "error", "security.protocol to PLAINTEXT"},
		{"L-040 SASL_PLAINTEXT port", withSASL(0), trusting, "port without TLS", "error", "security.protocol to SASL_PLAINTEXT"},
		{"L-041 common name", server(certtest.Hosts()), client(func(c *tls.Config) { c.ServerName = "localhost" }), "as <>", "Common Name", ""},
	})
}

func TestClientCertificates(t *testing.T) {
	ca := certtest.NewAuthority(t)
	server := func(auth tls.ClientAuthType, rules string) *ServerSecurity {
		c := ca.Config(ca.Issue(t, "broker"))
		c.ClientAuth = auth
		return &ServerSecurity{TLS: c, Rules: must(principal.ParseRules(rules))}
	}
	required := func(rules string) *ServerSecurity { return server(tls.RequireAndVerifyClientCert, rules) }
	both := func(auth tls.ClientAuthType) *ServerSecurity {
		s := withSASL(0)
		s.TLS = server(auth, "DEFAULT").TLS
		return s
	}
	named := ClientSecurity{TLS: ca.Config(ca.Issue(t, "", func(c *x509.Certificate) {
		c.Subject = pkix.Name{CommonName: "Alice", OrganizationalUnit: []string{"Apps, Inc"}, Organization: []string{"Test Org"}, Country: []string{"CH"}}
	}))}
	none, foreign := ClientSecurity{TLS: ca.Config()}, ClientSecurity{TLS: ca.Config()}
	stranger := certtest.NewAuthority(t).Issue(t, "admin")
	foreign.TLS.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &stranger.Certificate, nil }
	bob := password(sasl.Plain, "bob", "bob-pw")
	const subject, rule = `User:CN=Alice,OU=Apps\, Inc,O=Test Org,C=CH`, "RULE:^CN=([^,]*),.*$/$1/L,DEFAULT"
	try(t, []attempt{
		{"L-034 none", required("DEFAULT"), none, "error", "", "sent no certificate"},
		{"L-034 other authority", required("DEFAULT"), foreign, "error", "", "not trusted"},
		{"L-035 expired", required("DEFAULT"), ClientSecurity{TLS: ca.Config(ca.Issue(t, "old", certtest.Expired))}, "error", "", "renew it"},
		{"L-036 subject", required("DEFAULT"), named, "as <" + subject + ">", "", ""},
		{"L-037 rule", required(rule), named, "as <User:alice>", "", ""},
		{"L-037 default", required(rule), ClientSecurity{TLS: ca.Config(ca.Issue(t, "Bob"))}, "as <User:CN=Bob>", "", ""},
		{"no rule matches", required("RULE:CN=x/x/"), named, "error", "", "ssl.principal.mapping.rules"},
		{"optional", server(tls.VerifyClientCertIfGiven, "DEFAULT"), none, "as <>", "", ""},
		{"unverified", server(tls.RequestClientCert, "DEFAULT"), foreign, "as <>", "", ""},
		{"L-042 SASL_SSL", both(tls.NoClientCert), ClientSecurity{TLS: none.TLS, SASL: bob}, "as <User:bob>", "", ""},
		{"SASL names the user", both(tls.RequireAndVerifyClientCert), ClientSecurity{TLS: named.TLS, SASL: bob}, "as <User:bob>", "", ""},
		{"no substitute for SASL", both(tls.RequireAndVerifyClientCert), named, "error", "", "security.protocol to SASL_SSL"},
	})
	t.Run("L-034 L-035 alerts", func(t *testing.T) {
		s := required("DEFAULT")
		s.FailureDelay = time.Hour // so that no close races with the alert
		l := lock(t, loopback(), s)
		contains(t, l.ask(&none), "requires a client certificate")
		contains(t, l.askWithFranz(&none), "certificate required")
		contains(t, l.askWithFranz(&ClientSecurity{TLS: ca.Config(ca.Issue(t, "old", certtest.Expired))}), "expired certificate")
	})
	mapped := &ClientSecurity{TLS: named.TLS, Rules: required(rule).Rules}
	for s, want := range map[*ClientSecurity]string{nil: anonymous, &none: anonymous, &named: subject, mapped: "User:alice", {SASL: bob}: "User:bob"} {
		if got := s.Principal(); got != want {
			t.Errorf("the expected principal is %q, want %q", got, want)
		}
	}
}

func TestL038KafkasAlertIsExplained(t *testing.T) {
	c := must(Dial(t.Context(), "", DialOptions{Dialer: func(context.Context, string, string) (net.Conn, error) {
		return &scripted{input: bytes.NewReader([]byte{0x15, 3, 3, 0, 2, 2, 0x50})}, nil
	}}))
	contains(t, outcome(c.Request(t.Context(), metadata(9))), "expects TLS")
}

// A silent client delays nobody and is dropped; Close does not wait for clients to read.
func TestSilentClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ca := certtest.NewAuthority(t)
		s, config := withSASL(0), ca.Config()
		s.TLS, config.ServerName = ca.Config(ca.Issue(t, "broker")), "localhost"
		l, start := lock(t, newPipes(), s), time.Now()
		must(l.dial(nil))
		must(l.dial(&ClientSecurity{TLS: config}))
		c := must(l.dial(&ClientSecurity{TLS: config, SASL: token("dan", "600")}))
		before := l.server.Connections()
		time.Sleep(time.Minute)
		synctest.Wait()
		if after := l.server.Connections(); before != 3 || after != 1 {
			t.Errorf("%d connections, then %d", before, after)
		}
		contains(t, clusterID(t, c, 9), "User:dan")
		l.server.Close()
		if took := time.Since(start); took != time.Minute {
			t.Errorf("took %v", took)
		}
	})
}

func TestScatteredAnswerIsOneRecord(t *testing.T) {
	ca := certtest.NewAuthority(t)
	s, _ := serve(t, ServerOptions{Security: &ServerSecurity{TLS: ca.Config(ca.Issue(t, "broker"))}}, func(_ context.Context, r *Request) {
		r.Reply(scattered{kmsg.NewPtrMetadataResponse(), slices.Repeat([]string{"x"}, 100)})
	})
	conn := must(tls.Dial("tcp", s.Addr().String(), ca.Config()))
	defer conn.Close()
	must(conn.Write(framed(metadata(3))))
	record := make([]byte, 1000) // Read returns at most one
	contains(t, string(record[:must(conn.Read(record))]), strings.Repeat("x", 100))
}

// BenchmarkTLS reports the throughput of 1 MiB requests over TLS relative to plaintext.
func BenchmarkTLS(b *testing.B) {
	ca := certtest.NewAuthority(b)
	req := &kmsg.ProduceRequest{Version: 7, Topics: []kmsg.ProduceRequestTopic{{Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, 1<<20)}}}}}
	var conns [2]*Conn
	for i, config := range []*tls.Config{nil, ca.Config(ca.Issue(b, "broker"))} {
		s := Serve(loopback(), HandlerFunc(func(_ context.Context, r *Request) { r.Reply(r.Kafka.ResponseKind()) }),
			ServerOptions{Table: []APIVersion{offer(0, 0, 7)}, Security: &ServerSecurity{TLS: config}})
		defer s.Close()
		conns[i] = must(Dial(b.Context(), s.Addr().String(), DialOptions{Security: &ClientSecurity{TLS: config}}))
		defer conns[i].Close()
	}
	var took [2]time.Duration
	for b.Loop() {
		for i, c := range conns {
			start := time.Now()
			for range 16 {
				must(c.Request(b.Context(), req))
			}
			took[i] += time.Since(start)
		}
	}
	b.ReportMetric(took[0].Seconds()/took[1].Seconds(), "tls/plaintext")
}
