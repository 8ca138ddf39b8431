package certtest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/security/certs"
)

// Authority issues certificates.
type Authority struct{ root Identity }

// Identity is a private key with its certificate chain.
type Identity struct{ tls.Certificate }

// Option changes a certificate before it is signed.
type Option = certs.Option

// Expired makes a certificate that expired an hour ago.
func Expired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) }

// Hosts replaces the alternative names. Without hosts only the common name is left.
func Hosts(hosts ...string) Option { return certs.Hosts(hosts...) }

// NewAuthority returns an authority with a unique name.
func NewAuthority(t testing.TB, options ...Option) *Authority {
	t.Helper()
	return &Authority{issue(t, tls.Certificate{}, "Test CA "+rand.Text()[:8], append([]Option{certs.Authority}, options...))}
}

// Issue returns a certificate with the subject CN=name, for clients and for servers on loopback.
func (a *Authority) Issue(t testing.TB, name string, options ...Option) Identity {
	t.Helper()
	return issue(t, a.root.Certificate, name, append([]Option{Hosts("localhost", "127.0.0.1", "::1")}, options...))
}

// Pool returns a pool that trusts only this authority.
func (a *Authority) Pool() *x509.CertPool {
	pool := x509.NewCertPool()
	pool.AddCert(a.root.Leaf)
	return pool
}

// Config returns a client's or server's configuration that trusts this authority and presents ids.
func (a *Authority) Config(ids ...Identity) *tls.Config {
	c := &tls.Config{RootCAs: a.Pool(), ClientCAs: a.Pool()}
	for _, id := range ids {
		c.Certificates = append(c.Certificates, id.Certificate)
	}
	return c
}

func issue(t testing.TB, issuer tls.Certificate, name string, options []Option) Identity {
	t.Helper()
	c, err := certs.Issue(issuer, name, time.Now().Add(24*time.Hour), options...)
	check(t, err)
	return Identity{c}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
