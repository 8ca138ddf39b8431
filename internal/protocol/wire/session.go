package wire

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// minReauthInterval limits how often a connection may re-authenticate, as in Kafka.
const minReauthInterval = time.Second

// session is what a client has proven on its connection.
type session struct {
	principal       string
	mechanism       string    // "" until SASL has succeeded
	expires         time.Time // zero means never
	reauthenticated time.Time // when the last re-authentication began
}

// authenticate runs TLS and SASL, as far as the listener has them, within one ReadTimeout.
func (p *peer) authenticate(ctx context.Context) (err error) {
	security := p.s.o.Security
	if security == nil {
		return nil
	}
	p.nc.SetDeadline(time.Now().Add(p.s.o.ReadTimeout))
	if security.TLS != nil {
		err = p.startTLS()
	}
	if err == nil && len(security.Mechanisms) > 0 {
		err = p.awaitHandshake()
	}
	return p.conclude(ctx, err)
}

// lateSASL handles a SASL request on a connection that is already in use.
func (p *peer) lateSASL(ctx context.Context, h header, req kmsg.Request) error {
	now := time.Now()
	handshake, ok := req.(*kmsg.SASLHandshakeRequest)
	if ok && !p.expires.IsZero() && now.Sub(p.reauthenticated) >= minReauthInterval {
		p.reauthenticated = now
		p.nc.SetReadDeadline(now.Add(p.s.o.ReadTimeout))
		return p.conclude(ctx, p.login(h, handshake.Mechanism))
	}
	resp := illegalState(h)
	if r, ok := resp.(*kmsg.SASLAuthenticateResponse); ok {
		r.ErrorMessage = new("SaslAuthenticate request received after successful authentication")
	}
	return p.write(h, answer{kafka: resp})
}

// checkSession refuses all requests but SaslHandshake once the session has expired.
func (p *peer) checkSession(key int16) error {
	if p.expires.IsZero() || key == keySASLHandshake || time.Now().Before(p.expires) {
		return nil
	}
	p.s.o.Security.Counters.Expired.Add(1)
	return mistake("a SASL session has expired; the client must re-authenticate within connections.max.reauth.ms and its token's lifetime", nil)
}

// refusal is a clientError with a last response, which may be nil.
type refusal struct {
	error
	to       header
	response kmsg.Response
}

func (r *refusal) Unwrap() error { return r.error }

// conclude counts a failed authentication and, after the delay, answers it. It returns err.
func (p *peer) conclude(ctx context.Context, err error) error {
	if _, ok := errors.AsType[*clientError](err); !ok {
		return err
	}
	p.s.o.Security.Counters.Failed.Add(1)
	ctxtime.Sleep(ctx, p.s.o.Security.FailureDelay)
	if r, ok := errors.AsType[*refusal](err); ok {
		_ = p.write(r.to, answer{kafka: r.response}) // the connection ends either way
	}
	return err
}
