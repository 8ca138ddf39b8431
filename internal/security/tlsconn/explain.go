package tlsconn

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/neterr"
)

// Error is a TLS failure with a known cause.
type Error struct {
	Cause, Remedy string
	// Closed means that the server closed the connection without a TLS message.
	// A port without TLS does that, but so does a server that is shutting down.
	Closed bool
	Err    error
}

// Error returns the cause and the remedy.
func (e *Error) Error() string { return e.Cause + "; " + e.Remedy }

// Unwrap returns the error of the connection.
func (e *Error) Unwrap() error { return e.Err }

// Explain returns an *Error if err says that either side refused the other's TLS, and otherwise err.
func Explain(err error) error {
	if _, done := errors.AsType[*Error](err); done {
		return err
	}
	e := &Error{Err: err}
	if failed, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		e.Cause, e.Remedy = explainCertificate(failed)
	} else if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		e.Cause, e.Remedy = "the server does not speak TLS on this port", useTLSPort
	} else if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" {
		e.Cause, e.Remedy = explainAlert(strings.TrimPrefix(op.Err.Error(), "tls: "))
	}
	if e.Cause == "" {
		return err
	}
	return e
}

const useTLSPort = "give its TLS port, or connect without TLS"

func explainHandshake(err error) error {
	if errors.Is(err, io.EOF) || neterr.Reset(err) {
		return &Error{"the server closed the connection during the TLS handshake, as a port without TLS does", useTLSPort, true, err}
	}
	return Explain(err)
}

func explainCertificate(failed *tls.CertificateVerificationError) (cause, remedy string) {
	const reissue = "give the server a new certificate"
	if e, ok := errors.AsType[x509.HostnameError](failed); ok {
		names := slices.Clone(e.Certificate.DNSNames)
		for _, ip := range e.Certificate.IPAddresses {
			names = append(names, "IP "+ip.String())
		}
		return fmt.Sprintf("the server's certificate is for %q, not for the host %s", strings.Join(names, ", "), e.Host),
			"connect by one of its names, or add this one to its alternative names"
	}
	if e, ok := errors.AsType[x509.CertificateInvalidError](failed); ok && e.Reason == x509.Expired {
		if time.Now().Before(e.Cert.NotBefore) {
			return fmt.Sprintf("the server's certificate %q is not valid before %s", e.Cert.Subject, e.Cert.NotBefore.Format(time.RFC3339)), "check the clocks"
		}
		return fmt.Sprintf("the server's certificate %q expired on %s", e.Cert.Subject, e.Cert.NotAfter.Format(time.RFC3339)), "renew it"
	}
	if e, ok := errors.AsType[x509.UnknownAuthorityError](failed); ok && e.Cert != nil {
		weak := []x509.SignatureAlgorithm{x509.MD5WithRSA, x509.SHA1WithRSA, x509.ECDSAWithSHA1, x509.DSAWithSHA1, x509.DSAWithSHA256}
		if slices.Contains(weak, e.Cert.SignatureAlgorithm) {
			return fmt.Sprintf("the server's certificate is signed with %s, which is not supported", e.Cert.SignatureAlgorithm), reissue
		}
		return fmt.Sprintf("the server's certificate is signed by the unknown authority %q", e.Cert.Issuer), "add that authority's certificate to the trust store"
	}
	return fmt.Sprintf("the server's certificate cannot be verified (%v)", failed.Err), reissue + ", or check the trust store"
}

// explainAlert takes the alert's text, because crypto/tls does not export its number.
func explainAlert(alert string) (cause, remedy string) {
	const giveKey = "give a key store with a valid certificate from an authority that the server trusts"
	switch alert {
	case "certificate required", "bad certificate":
		return "the server requires a client certificate and got none that it trusts (" + alert + ")", giveKey
	case "expired certificate":
		return "the server refused the client certificate as expired", "renew the certificate in the key store"
	case "unknown certificate", "unknown certificate authority", "unsupported certificate", "revoked certificate":
		return "the server refused the client certificate as expired or not trusted (" + alert + ")", giveKey
	case "error decrypting message":
		return "the server could not verify the handshake (" + alert + ")", "check that the client's key belongs to its certificate"
	case "protocol version not supported":
		return "the server accepts none of the enabled TLS versions", "enable TLSv1.2 or TLSv1.3 on both sides"
	case "handshake failure", "insufficient security level":
		return "the server refused the TLS handshake (" + alert + ")", "check whether it requires a client certificate, has a key store, and shares a cipher suite with this client"
	}
	return "", ""
}
