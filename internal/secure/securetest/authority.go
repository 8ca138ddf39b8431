package securetest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"net"
	"testing"
	"time"
)

// Authority issues certificates.
type Authority struct{ root Identity }

// Identity is a private key with its certificate chain.
type Identity struct{ tls.Certificate }

// Option changes a certificate before it is signed.
type Option func(*x509.Certificate)

// Expired makes a certificate that expired an hour ago.
func Expired(c *x509.Certificate) { c.NotAfter = time.Now().Add(-time.Hour) }

// Hosts replaces the alternative names. Without hosts only the common name is left.
func Hosts(hosts ...string) Option {
	return func(c *x509.Certificate) {
		c.DNSNames, c.IPAddresses = nil, nil
		for _, host := range hosts {
			if ip := net.ParseIP(host); ip != nil {
				c.IPAddresses = append(c.IPAddresses, ip)
			} else {
				c.DNSNames = append(c.DNSNames, host)
			}
		}
	}
}

// NewAuthority returns an authority with a unique name.
func NewAuthority(t testing.TB, options ...Option) *Authority {
	t.Helper()
	isCA := func(c *x509.Certificate) { c.IsCA, c.KeyUsage = true, x509.KeyUsageCertSign }
	return &Authority{issue(t, tls.Certificate{}, "Test CA "+rand.Text()[:8], append([]Option{isCA}, options...))}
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
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	check(t, err)
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-24 * time.Hour), NotAfter: time.Now().Add(24 * time.Hour),
	}
	for _, option := range options {
		option(template)
	}
	if issuer.Leaf == nil {
		issuer.Leaf, issuer.PrivateKey = template, key
	}
	der, err := x509.CreateCertificate(rand.Reader, template, issuer.Leaf, key.Public(), issuer.PrivateKey)
	check(t, err)
	leaf, err := x509.ParseCertificate(der)
	check(t, err)
	return Identity{tls.Certificate{Certificate: append([][]byte{der}, issuer.Certificate...), PrivateKey: key, Leaf: leaf}}
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
