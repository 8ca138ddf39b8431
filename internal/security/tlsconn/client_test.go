package tlsconn_test

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

// connect reads one byte from a server on loopback, which the client takes for host.
// A server without a configuration closes the connection.
func connect(t *testing.T, client, server *tls.Config, host string) error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		defer conn.Close()
		if server != nil {
			tls.Server(conn, server).Write([]byte{1})
			io.Copy(io.Discard, conn) // a reset could overtake the alert
		}
	}()
	raw, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer raw.Close()
	conn, err := tlsconn.Handshake(t.Context(), raw, client, net.JoinHostPort(host, "9093"))
	if err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return tlsconn.Explain(err)
}

func TestHandshake(t *testing.T) {
	ca, foreign := certtest.NewAuthority(t), certtest.NewAuthority(t)
	limited := certtest.NewAuthority(t, func(c *x509.Certificate) { c.PermittedDNSDomains = []string{"other.test"} })
	server := func(name string, options ...certtest.Option) *tls.Config {
		return ca.Config(ca.Issue(t, name, options...))
	}
	client, anyHost, mutual, old, modern := ca.Config(), ca.Config(), server("b"), server("b"), ca.Config()
	tlsconn.AcceptAnyHost(anyHost)
	mutual.ClientAuth, old.MaxVersion, modern.MinVersion = tls.RequireAndVerifyClientCert, tls.VersionTLS12, tls.VersionTLS13
	noNames, otherName := certtest.Hosts(), certtest.Hosts("other.test")
	const ip, name = "127.0.0.1", "localhost"
	for _, tc := range []struct {
		name           string
		client, server *tls.Config
		host, want     string
	}{
		{"L-030 TLS 1.3", modern, server("b"), ip, ""},
		{"L-030 TLS 1.2", client, old, name, ""},
		{"L-031 another authority", foreign.Config(), server("b"), ip, `unknown authority "CN=Test CA`},
		{"L-031 no trust store", &tls.Config{}, server("b"), ip, "trust store"},
		{"L-031 without the host check", anyHost, ca.Config(foreign.Issue(t, "b")), ip, "unknown authority"},
		{"L-032 expired", client, server("b", certtest.Expired), ip, `"CN=b" expired on`},
		{"L-032 without the host check", anyHost, server("b", certtest.Expired), ip, "expired on"},
		{"L-033 another host", client, server("b", otherName), ip, `for "other.test", not for the host 127.0.0.1`},
		{"L-033 no host", client, server("b"), "", "not for the host"},
		{"L-033 without the host check", anyHost, server("b", otherName), ip, ""},
		{"L-041 common name", client, server(name, noNames), name, ""},
		{"L-041 another common name", client, server("b", noNames), name, "not for the host"},
		{"L-041 DNS names win", client, server(name, otherName), name, "not for the host"},
		{"L-041 address as common name", client, server(ip, noNames), ip, "not for the host"},
		{"L-041 name constraints", limited.Config(), ca.Config(limited.Issue(t, name, noNames)), name, "not for the host"},
		{"client certificate", server("alice"), mutual, ip, ""},
		{"no client certificate", client, mutual, ip, "requires a client certificate"},
		{"expired client certificate", server("alice", certtest.Expired), mutual, ip, "client certificate as expired"},
		{"no common version", modern, old, ip, "TLS versions"},
		{"plain port", client, nil, ip, "port without TLS"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			err := connect(t, tc.client, tc.server, tc.host)
			if tc.want == "" && err == nil {
				return
			}
			if e, ok := errors.AsType[*tlsconn.Error](err); !ok || tc.want == "" || !strings.Contains(e.Error(), tc.want) || e.Closed != (tc.server == nil) {
				t.Errorf("got %v, want %q", err, tc.want)
			}
		})
	}
}
