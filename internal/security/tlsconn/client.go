package tlsconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"slices"
)

// Handshake starts TLS on a connection to address, HOST:PORT. Unlike tls.Client, it accepts the
// common name of a certificate that has no DNS names. On failure it closes conn and returns
// the result of Explain.
//
// With TLS 1.3 a server refuses a client certificate after the handshake, so callers
// should also pass the error of their first read to Explain.
func Handshake(ctx context.Context, conn net.Conn, config *tls.Config, address string) (*tls.Conn, error) {
	client := tls.Client(conn, forAddress(config, address))
	if err := client.HandshakeContext(ctx); err != nil {
		conn.Close()
		return nil, explainHandshake(err)
	}
	return client, nil
}

// forAddress returns a copy of config for one server. A shared callback could not check
// the host, because ConnectionState.ServerName is empty for IP addresses.
func forAddress(config *tls.Config, address string) *tls.Config {
	c := config.Clone()
	if c.ServerName == "" {
		c.ServerName = address
		if host, _, err := net.SplitHostPort(address); err == nil {
			c.ServerName = host
		}
	}
	if !c.InsecureSkipVerify && c.VerifyConnection == nil && c.VerifyPeerCertificate == nil {
		verifyWith(c, func(chain []*x509.Certificate) error { return verifyHost(chain, c.ServerName) })
	}
	return c
}

// AcceptAnyHost makes config accept a trusted, valid certificate whatever host it names.
func AcceptAnyHost(config *tls.Config) {
	verifyWith(config, func([]*x509.Certificate) error { return nil })
}

// verifyWith replaces Go's check of the host name and keeps its check of the chain.
func verifyWith(c *tls.Config, checkHost func([]*x509.Certificate) error) {
	c.InsecureSkipVerify = true
	c.VerifyConnection = func(state tls.ConnectionState) error {
		chain := state.PeerCertificates // never empty on a client
		verified, err := VerifiedChains(c, chain)
		if err == nil {
			err = checkHost(verified[0])
		}
		if err != nil {
			return &tls.CertificateVerificationError{UnverifiedCertificates: chain, Err: err}
		}
		return nil
	}
}

// VerifiedChains returns the chains from a server's certificate to an authority that c trusts.
// ConnectionState lacks them after Handshake, which replaces Go's verification.
func VerifiedChains(c *tls.Config, presented []*x509.Certificate) ([][]*x509.Certificate, error) {
	options := x509.VerifyOptions{Roots: c.RootCAs, Intermediates: x509.NewCertPool()}
	if c.Time != nil {
		options.CurrentTime = c.Time()
	}
	for _, issuer := range presented[1:] {
		options.Intermediates.AddCert(issuer)
	}
	return presented[0].Verify(options)
}

func verifyHost(chain []*x509.Certificate, host string) error {
	named := *chain[0]
	// Go checks an issuer's name constraints against alternative names only, so a common name would evade them.
	constrained := slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return len(c.PermittedDNSDomains)+len(c.ExcludedDNSDomains) > 0
	})
	if !constrained && len(named.DNSNames) == 0 && named.Subject.CommonName != "" {
		named.DNSNames = []string{named.Subject.CommonName}
	}
	return named.VerifyHostname(host)
}
