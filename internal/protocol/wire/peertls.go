package wire

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/security/principal"
)

// startTLS performs the handshake. Without SASL it also determines the principal.
func (p *peer) startTLS() error {
	security := p.s.o.Security
	conn := tls.Server(p.nc, security.TLS)
	if err := conn.Handshake(); err != nil {
		return explainClientTLS(err)
	}
	p.useTLS(conn)
	if len(security.Mechanisms) > 0 {
		return nil
	}
	if chains := conn.ConnectionState().VerifiedChains; len(chains) > 0 {
		var err error
		if p.principal, err = certificatePrincipal(chains[0][0], security.Rules); err != nil {
			return mistake("a client certificate has no principal; add a rule or DEFAULT to ssl.principal.mapping.rules", err)
		}
	}
	security.Counters.Successful.Add(1)
	return nil
}

func certificatePrincipal(c *x509.Certificate, rules *principal.Rules) (string, error) {
	subject, err := principal.FormatDN(c.RawSubject)
	if err != nil {
		return "", err
	}
	name, ok := rules.Name(subject)
	if !ok {
		return "", fmt.Errorf("no rule matches %s", subject)
	}
	return "User:" + name, nil
}

// explainClientTLS returns a clientError for a failed handshake, unless the client merely
// left, as a port check does.
func explainClientTLS(err error) error {
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return mistake("a client without TLS connected to a TLS port; set its security.protocol to SSL or SASL_SSL", nil)
	}
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		c := failed.UnverifiedCertificates[0]
		err = fmt.Errorf("%.200q from %.200q, valid until %s: %w", c.Subject, c.Issuer, c.NotAfter.Format(time.RFC3339), failed.Err)
		if invalid, ok := errors.AsType[x509.CertificateInvalidError](err); ok && invalid.Reason == x509.Expired {
			return mistake("a client certificate has expired or is not yet valid; renew it", err)
		}
		return mistake("a client certificate is not trusted; replace it, or add its authority to the listener's trust store", err)
	}
	op, _ := errors.AsType[*net.OpError](err)
	switch {
	case op != nil && (op.Op == "remote error" || op.Op == "local error"): // OpenSSL's alerts arrive as a bad record
		return mistake("a client aborted the TLS handshake; check that it trusts the listener's certificate, and that this is valid and names the host", err)
	case op != nil || disconnected(err):
		return err
	case strings.Contains(err.Error(), "didn't provide a certificate"): // crypto/tls has no type for it
		return mistake("a client sent no certificate, which ssl.client.auth requires; give it one from an authority in the listener's trust store", nil)
	}
	return mistake("a TLS handshake failed; compare ssl.enabled.protocols and ssl.cipher.suites of both sides", fmt.Errorf("%.300w", err))
}

// looksLikeTLS reports whether a frame's first bytes are a handshake record of any TLS version.
func looksLikeTLS(b []byte) bool { return b[0] == 0x16 && b[1] == 3 }

func (s *Server) unexpectedTLS() error {
	return mistake("a TLS client connected to a port without TLS; set its security.protocol to "+s.o.Security.Protocol().String(), nil)
}
