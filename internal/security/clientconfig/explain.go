package clientconfig

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// saslMissing is in the error of franz-go if a broker answered ApiVersions and then hung up.
const saslMissing = "is SASL missing"

// Explain returns the cause and remedy of an error of a client with c's options, or nil
// if the error has nothing to do with TLS or SASL. Closed is set in the result if the
// server hung up without giving a reason or because the client used no TLS, or if no KDC answers.
func (c Config) Explain(err error) *tlsconn.Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*tlsconn.Error](tlsconn.Explain(err)); ok {
		return e
	}
	if errors.Is(err, context.DeadlineExceeded) && c.login.AwaitsTicket() {
		err = sasl.ErrNoTicketYet
	}
	if e, ok := errors.AsType[*sasl.LoginError](err); ok {
		return &tlsconn.Error{Cause: e.Cause, Remedy: e.Remedy, Closed: e.Unreachable, Err: err}
	}
	e, file := &tlsconn.Error{Err: err}, c.fileName()
	_, e.Closed = errors.AsType[*kgo.ErrFirstReadEOF](err)
	says := func(text string) bool { return strings.Contains(err.Error(), text) } // franz-go has no types for these
	switch {
	case says("speaking to a tls endpoint"):
		return c.requiresTLS(err)
	case e.Closed && c.login == nil && says(saslMissing):
		e.Cause = "the broker closed the connection at the first request, as a listener with SASL does"
		e.Remedy = "set security.protocol to SASL_SSL or SASL_PLAINTEXT, with credentials, in " + file +
			"; if the address is that of zkcontroller run, no broker may be registered, so use --zookeeper"
	case e.Closed:
		e.Cause = fmt.Sprintf("the server closed the connection, so it is not a Kafka broker with a %s listener", c.Protocol)
		e.Remedy = "if the port is ZooKeeper's, use --zookeeper"
		if c.tls == nil {
			e.Remedy += "; if it requires TLS, set security.protocol in " + file
		}
	case c.login == nil:
		return nil
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		reason := strings.Trim(strings.Replace(err.Error(), kerr.SaslAuthenticationFailed.Error(), "", 1), ": ")
		e.Cause, e.Remedy = fmt.Sprintf("the broker refused the user %q (%s)", c.login.User(), reason), "check the credentials in "+file
		if c.login.Name() == sasl.GSSAPI {
			e.Remedy = sasl.TicketRemedy
		}
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		e.Cause = "the listener does not offer the SASL mechanism " + c.login.Name()
		e.Remedy = "set sasl.mechanism in " + file + " to one of its sasl.enabled.mechanisms"
	case errors.Is(err, kerr.IllegalSaslState):
		e.Cause, e.Remedy = "the listener does not use SASL", "give the port of one that does, or change security.protocol in "+file
	default:
		return nil
	}
	return e
}

// Diagnose is like Explain, but if a server hung up on a client without TLS, it tries a
// handshake with address to find out whether that was the reason. It sends no credentials.
func (c Config) Diagnose(ctx context.Context, address string, err error) *tlsconn.Error {
	_, closed := errors.AsType[*kgo.ErrFirstReadEOF](err)
	if closed && c.tls == nil && !strings.Contains(err.Error(), saslMissing) && speaksTLS(ctx, address) {
		return c.requiresTLS(err)
	}
	return c.Explain(err)
}

// WithoutGuess is for an error of a client that has had an answer before. If a new connection is closed, franz-go
// and Explain blame SASL or TLS, which that answer rules out.
func WithoutGuess(err error) error {
	if closed, ok := errors.AsType[*kgo.ErrFirstReadEOF](err); ok {
		return fmt.Errorf("the broker closed the connection: %w", closed.Unwrap())
	}
	return err
}

func speaksTLS(ctx context.Context, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	conn, err := testhook.Dial(ctx, "tcp", address)
	if err != nil {
		return false
	}
	defer conn.Close()
	host, _, _ := net.SplitHostPort(address) // it was just dialed
	err = tls.Client(conn, &tls.Config{ServerName: host}).HandshakeContext(ctx)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return err == nil || untrusted
}

func (c Config) requiresTLS(err error) *tlsconn.Error {
	return &tlsconn.Error{Cause: "the listener requires TLS", Remedy: "set security.protocol to SSL or SASL_SSL in " + c.fileName(), Closed: true, Err: err}
}

func (c Config) fileName() string { return cmp.Or(c.File, "a file for --command-config") }
