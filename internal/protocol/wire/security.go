package wire

import (
	"crypto/tls"
	"crypto/x509"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/security/principal"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ServerSecurity holds the TLS and SASL settings of a listener. It may be copied.
//
// A server that has one offers and answers SaslHandshake and SaslAuthenticate itself. The zero
// value is a PLAINTEXT listener that, like Kafka's, answers them with ILLEGAL_SASL_STATE.
type ServerSecurity struct {
	// TLS, if not nil, is required of every client. Without Mechanisms, a verified client
	// certificate determines the principal.
	TLS   *tls.Config
	Rules *principal.Rules // ssl.principal.mapping.rules; nil means DEFAULT

	// Mechanisms, if not empty, makes SASL mandatory.
	Mechanisms   []sasl.Mechanism
	SCRAMUsers   sasl.SCRAMUsers // nil means that there are none
	FailureDelay time.Duration   // connection.failed.authentication.delay.ms; 0 means none
	MaxFrame     int             // sasl.server.max.receive.size; default 524288

	// Counters, if not nil, counts the outcomes. Servers may share one.
	Counters *AuthCounters
}

const (
	defaultSASLFrame    = 512 << 10
	maxSASLAuthenticate = 2
)

// OrPlaintext returns s, or the zero settings if s is nil.
func (s *ServerSecurity) OrPlaintext() *ServerSecurity {
	if s == nil {
		return &ServerSecurity{}
	}
	return s
}

func (s ServerSecurity) withDefaults() *ServerSecurity {
	if s.MaxFrame <= 0 {
		s.MaxFrame = defaultSASLFrame
	}
	if s.Counters == nil {
		s.Counters = new(AuthCounters)
	}
	return &s
}

// AuthCounters counts authentications, with TLS or SASL. The comments name Kafka's metrics.
type AuthCounters struct {
	Successful atomic.Uint64 // successful-authentication-total plus successful-reauthentication-total
	Failed     atomic.Uint64 // failed-authentication-total plus failed-reauthentication-total
	Expired    atomic.Uint64 // expired-connections-killed-count
}

// ClientSecurity holds the TLS and SASL settings of a client.
type ClientSecurity struct {
	TLS  *tls.Config // nil means no TLS
	SASL *sasl.Login // nil means no SASL
	// Rules is how servers are expected to map the client certificate. Only messages use it.
	Rules *principal.Rules
}

// Protocol returns the listener's security protocol. s may be nil.
func (s *ServerSecurity) Protocol() kafka.SecurityProtocol {
	return protocol(s != nil && s.TLS != nil, s != nil && len(s.Mechanisms) > 0)
}

// Protocol returns the client's security protocol. s may be nil.
func (s *ClientSecurity) Protocol() kafka.SecurityProtocol {
	return protocol(s != nil && s.TLS != nil, s != nil && s.SASL != nil)
}

func protocol(withTLS, withSASL bool) kafka.SecurityProtocol {
	switch {
	case withTLS && withSASL:
		return kafka.SASLSSL
	case withTLS:
		return kafka.SSL
	case withSASL:
		return kafka.SASLPlaintext
	}
	return kafka.Plaintext
}

// AuthError reports that SASL failed for a reason that retrying does not cure.
type AuthError struct{ Cause, Remedy string }

// Error returns the cause and the remedy.
func (e *AuthError) Error() string { return e.Cause + "; " + e.Remedy }

// Principal returns the principal that servers are expected to give the client. s may be nil.
// A listener that asks for no certificate makes it User:ANONYMOUS nevertheless.
func (s *ClientSecurity) Principal() string {
	switch {
	case s == nil:
	case s.SASL != nil && s.SASL.Name() == sasl.GSSAPI:
		return "User:" + sasl.ShortName(s.SASL.User())
	case s.SASL != nil:
		return "User:" + s.SASL.User()
	case s.TLS != nil && len(s.TLS.Certificates) > 0 && len(s.TLS.Certificates[0].Certificate) > 0:
		if leaf, err := x509.ParseCertificate(s.TLS.Certificates[0].Certificate[0]); err == nil {
			if name, err := certificatePrincipal(leaf, s.Rules); err == nil {
				return name
			}
		}
	}
	return anonymous
}
