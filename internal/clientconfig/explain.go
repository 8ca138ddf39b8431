package clientconfig

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/secure"
)

// Explain returns the cause and remedy of an error of a client with c's options, or nil
// if the error has nothing to do with TLS or SASL. Closed is set in the result if the
// server hung up without giving a reason.
func (c Config) Explain(err error) *secure.Error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*secure.Error](secure.Explain(err)); ok {
		return e
	}
	e, file := &secure.Error{Err: err}, cmp.Or(c.File, "a file for --command-config")
	_, e.Closed = errors.AsType[*kgo.ErrFirstReadEOF](err)
	says := func(text string) bool { return strings.Contains(err.Error(), text) } // franz-go has no types for these
	switch {
	case says("speaking to a tls endpoint"):
		e.Cause, e.Remedy = "the listener requires TLS", "set security.protocol to SSL or SASL_SSL in "+file
	case e.Closed && c.login == nil && says("is SASL missing"):
		e.Cause = "the broker closed the connection at the first request, as a listener with SASL does"
		e.Remedy = "set security.protocol to SASL_SSL or SASL_PLAINTEXT, with credentials, in " + file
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
