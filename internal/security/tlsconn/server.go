package tlsconn

import (
	"crypto/tls"
	"crypto/x509"
)

// CheckServer returns the reason why even a client that trusts a server's certificate would
// refuse it at host, or nil. The empty host is not checked. Only the server can mend such a
// fault, but a failed handshake does not tell it the cause.
func CheckServer(config *tls.Config, host string) error {
	leaf, trusted := config.Certificates[0].Leaf, x509.NewCertPool()
	trusted.AddCert(leaf)
	chains, err := leaf.Verify(x509.VerifyOptions{Roots: trusted})
	if err == nil && host != "" {
		err = verifyHost(chains[0], host)
	}
	if err != nil {
		return Explain(&tls.CertificateVerificationError{UnverifiedCertificates: []*x509.Certificate{leaf}, Err: err})
	}
	return nil
}
