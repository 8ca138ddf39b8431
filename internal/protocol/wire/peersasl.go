package wire

import (
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// awaitHandshake serves a new connection of a SASL listener until it is authenticated
// (spec/security.md §4.2).
func (p *peer) awaitHandshake() error {
	if b, err := p.br.Peek(2); err != nil {
		return err
	} else if looksLikeTLS(b) && p.encrypted == nil {
		return p.s.unexpectedTLS()
	}
	expected := []int16{keySASLHandshake, keyAPIVersions}
	for {
		h, req, err := p.readExpected(expected...)
		switch {
		case err != nil:
			return err
		case !slices.Contains(expected, h.key):
			return mistake("a client without SASL connected to a SASL port; give it credentials and set its security.protocol to "+
				p.s.o.Security.Protocol().String(), nil)
		case h.key == keySASLHandshake:
			return p.login(h, req.(*kmsg.SASLHandshakeRequest).Mechanism)
		}
		resp := p.apiVersions(h.version, req)
		if resp.ErrorCode == 0 {
			expected = expected[:1]
		}
		if err := p.write(h, answer{kafka: resp}); err != nil {
			return err
		}
	}
}

// login answers a SaslHandshake and runs the exchange that follows it.
func (p *peer) login(h header, name string) error {
	security := p.s.o.Security
	resp := &kmsg.SASLHandshakeResponse{Version: h.version}
	for _, m := range security.Mechanisms {
		resp.SupportedMechanisms = append(resp.SupportedMechanisms, m.Name)
	}
	i := slices.Index(resp.SupportedMechanisms, name)
	if i < 0 {
		resp.ErrorCode = int16(apierror.UnsupportedSASLMechanism)
		return &refusal{mistake("a client's SASL mechanism is not enabled; change its sasl.mechanism, or the listener's sasl.enabled.mechanisms",
			fmt.Errorf("%.20q is not among %v", name, resp.SupportedMechanisms)), h, resp}
	}
	if err := p.write(h, answer{kafka: resp}); err != nil {
		return err
	}
	return p.exchange(security.Mechanisms[i], h.version == 0)
}

// exchange runs the steps of a mechanism. If raw is set, messages have no header.
func (p *peer) exchange(m sasl.Mechanism, raw bool) error {
	for step := m.Start(p.s.o.Security.SCRAMUsers, rand.Text()); step != nil; {
		h, message, err := p.readMessage(raw)
		if err != nil {
			return err
		}
		now := time.Now()
		result, err := p.advance(m.Name, step, message, now)
		if err != nil {
			return p.refuseLogin(h, m.Name, raw, err)
		}
		resp := &kmsg.SASLAuthenticateResponse{Version: h.version, ErrorMessage: new(""), SASLAuthBytes: result.Reply}
		if step = result.Next; step == nil {
			resp.SessionLifetimeMillis = p.beginSession(m, result, now)
		}
		if raw {
			err = p.sendToken(result.Reply)
		} else {
			err = p.write(h, answer{kafka: resp})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// advance runs one step. A re-authentication may change neither mechanism nor user.
func (p *peer) advance(mechanism string, step sasl.Step, message []byte, now time.Time) (sasl.Result, error) {
	const reason = "the client changed its mechanism or user; it must open a new connection for that"
	again := p.mechanism != ""
	if again && mechanism != p.mechanism {
		return sasl.Result{}, &sasl.Refusal{Reason: reason, Message: fmt.Sprintf(
			"SASL mechanism '%s' requested by client is not supported for re-authentication of mechanism '%s'", mechanism, p.mechanism)}
	}
	result, err := step(message, now)
	if again && err == nil && result.Next == nil && "User:"+result.User != p.principal {
		return sasl.Result{}, &sasl.Refusal{Reason: reason, Message: fmt.Sprintf(
			"Cannot change principals during re-authentication from User.%.200s: User.%.200s", p.principal[len("User:"):], result.User)}
	}
	return result, err
}

// beginSession records a successful login. It returns the lifetime in milliseconds, or 0 for none.
func (p *peer) beginSession(m sasl.Mechanism, result sasl.Result, now time.Time) int64 {
	p.s.o.Security.Counters.Successful.Add(1)
	p.principal, p.mechanism, p.expires = "User:"+result.User, m.Name, result.Expires
	if limit := now.Add(m.MaxLifetime); m.MaxLifetime > 0 && (p.expires.IsZero() || limit.Before(p.expires)) {
		p.expires = limit
	}
	if p.expires.IsZero() {
		return 0
	}
	return max(p.expires.Sub(now).Milliseconds(), 1)
}

func (p *peer) refuseLogin(h header, mechanism string, raw bool, err error) error {
	during := "authentication"
	if p.mechanism != "" {
		during = "re-authentication"
	}
	logged := mistake(fmt.Sprintf("%s with %s failed: %v", during, mechanism, err), nil)
	if raw {
		return logged
	}
	message := "Authentication failed during " + during + " due to invalid credentials with SASL mechanism " + mechanism
	if r, ok := errors.AsType[*sasl.Refusal](err); ok && r.Message != "" {
		message = r.Message
	}
	return &refusal{logged, h, &kmsg.SASLAuthenticateResponse{Version: h.version, ErrorCode: int16(apierror.SASLAuthenticationFailed), ErrorMessage: &message}}
}

// readMessage reads the client's next SASL message.
func (p *peer) readMessage(raw bool) (header, []byte, error) {
	if raw {
		message, err := p.readUnauthenticated()
		return header{}, message, err
	}
	h, req, err := p.readExpected(keySASLAuthenticate)
	if err != nil {
		return h, nil, err
	}
	if h.key != keySASLAuthenticate {
		return h, nil, &refusal{mistake("a client sent another request in place of SaslAuthenticate; it must finish SASL first", nil), h, illegalState(h)}
	}
	return h, req.(*kmsg.SASLAuthenticateRequest).SASLAuthBytes, nil
}

// readExpected reads a request of an unauthenticated client. It decodes the body only if the
// key is one of those given.
func (p *peer) readExpected(keys ...int16) (header, kmsg.Request, error) {
	frame, err := p.readUnauthenticated()
	if err != nil {
		return header{}, nil, err
	}
	d := &reader{b: frame}
	h := header{key: d.int16(), version: d.int16(), corr: d.int32()}
	switch {
	case d.err != nil:
		return h, nil, mistake("not a Kafka request", d.err)
	case !slices.Contains(keys, h.key):
		return h, nil, nil
	case !p.serves(h.key, h.version):
		return h, nil, &clientError{"the request is not served here", h.key, h.version, nil}
	}
	var r Request
	if _, err := p.s.parse(frame, &r, nil); err != nil {
		return h, nil, &clientError{"a request cannot be read", h.key, h.version, err}
	}
	return h, r.Kafka, nil
}

func (p *peer) readUnauthenticated() ([]byte, error) {
	frame, err := p.readSized(p.s.o.Security.MaxFrame)
	if errors.Is(err, errFrameSize) {
		err = mistake("a message before authentication is too large; check the client's security.protocol, or raise sasl.server.max.receive.size", err)
	}
	return frame, err
}

// illegalState returns the response ILLEGAL_SASL_STATE to a request, or nil if that request's
// response has no top-level error.
func illegalState(h header) kmsg.Response {
	resp := kmsg.ResponseForKey(h.key)
	if resp == nil || h.version < 0 || h.version > resp.MaxVersion() {
		return nil
	}
	resp.SetVersion(h.version)
	success := resp.AppendTo(nil)
	if code := reflect.ValueOf(resp).Elem().FieldByName("ErrorCode"); code.IsValid() {
		code.SetInt(int64(apierror.IllegalSASLState))
	}
	if slices.Equal(resp.AppendTo(nil), success) { // some versions lack the field
		return nil
	}
	return resp
}
