package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// authenticate runs TLS and SASL on a new connection, as far as its options have them.
func (c *Conn) authenticate(ctx context.Context) error {
	security := c.options.Security
	if security == nil {
		return nil
	}
	if security.TLS != nil {
		conn, err := tlsconn.Handshake(ctx, c.nc, security.TLS, c.addr)
		if err != nil {
			return err
		}
		c.useTLS(conn)
	}
	if security.SASL == nil {
		return nil
	}
	version, err := c.handshake(ctx)
	if err == nil {
		err = c.login(ctx, version)
	}
	c.served = 0
	return err
}

// rawTokens stands for the version of SaslAuthenticate with brokers before 1.0, which lack it.
const rawTokens int16 = -1

// handshake selects the mechanism and returns the version of SaslAuthenticate to use.
func (c *Conn) handshake(ctx context.Context) (version int16, err error) {
	// Version 0, because old brokers take a request that they cannot parse for a Kerberos token.
	offered, err := c.apiVersions(ctx, 0)
	if disconnected(err) && c.encrypted == nil {
		err = fmt.Errorf("%w: unless the server is shutting down, its port may expect TLS; use SASL_SSL", err)
	}
	if err != nil {
		return 0, err
	}
	noSASL := &AuthError{"the server does not use SASL on this port", "give its SASL port, or connect without SASL"}
	if _, ok := offered[keySASLHandshake]; !ok {
		return 0, noSASL
	}
	req, version := &kmsg.SASLHandshakeRequest{Mechanism: c.options.Security.SASL.Name()}, rawTokens
	if r, ok := offered[keySASLAuthenticate]; ok && offered[keySASLHandshake].Max > 0 {
		req.Version, version = 1, min(r.Max, maxSASLAuthenticate)
	}
	answer, err := c.Request(ctx, req)
	if err != nil {
		return 0, err
	}
	resp := answer.(*kmsg.SASLHandshakeResponse)
	switch code := kafka.ErrorCode(resp.ErrorCode); {
	case code == apierror.IllegalSASLState:
		return 0, noSASL
	case code == apierror.UnsupportedSASLMechanism:
		return 0, &AuthError{"the server does not offer the SASL mechanism " + req.Mechanism,
			"use " + strings.Join(resp.SupportedMechanisms, " or ") + ", or add it to the server's sasl.enabled.mechanisms"}
	case code != kafka.NoError:
		return 0, fmt.Errorf("SaslHandshake: %w", code)
	}
	return version, nil
}

// login runs the steps of the mechanism, and notes when the session must be renewed.
func (c *Conn) login(ctx context.Context, version int16) error {
	steps, message, err := c.options.Security.SASL.Authenticate(ctx, c.addr)
	if err != nil {
		return asAuthError(err, err)
	}
	for done := false; !done || len(message) > 0; { // GSSAPI is done before its last token is sent
		if done && version == rawTokens { // it gets no answer
			_, err := c.interruptible(ctx, func() ([]byte, error) { return nil, c.sendToken(message) })
			return err
		}
		sent := time.Now()
		reply, lifetime, err := c.sendMessage(ctx, version, message)
		if err != nil {
			return err
		}
		if done {
			message = nil
		} else if done, message, err = steps.Challenge(reply); err != nil { // err may quote a signature made with the password
			return asAuthError(err, &AuthError{"the server's SASL reply cannot be verified", "check the address, and set the user's credential on the server again"})
		}
		if done && lifetime > 0 {
			c.renewAt = sent.Add(lifetime / 5 * 4)
		}
	}
	return nil
}

// asAuthError returns an AuthError if err is a refusal of Kerberos, and else other.
func asAuthError(err, other error) error {
	if e, ok := errors.AsType[*sasl.LoginError](err); ok && !e.Unreachable {
		return &AuthError{e.Cause, e.Remedy}
	}
	return other
}

func (c *Conn) sendMessage(ctx context.Context, version int16, message []byte) (reply []byte, lifetime time.Duration, err error) {
	login := c.options.Security.SASL
	remedy := "correct the credentials in the JAAS entry, or add the user on the server"
	if login.Name() == sasl.GSSAPI {
		remedy = sasl.TicketRemedy
	}
	if version == rawTokens {
		reply, err = c.interruptible(ctx, func() ([]byte, error) {
			if err := c.sendToken(message); err != nil {
				return nil, err
			}
			return c.readSized(defaultSASLFrame)
		})
		if disconnected(err) {
			err = &AuthError{fmt.Sprintf("the server closed the connection on the %s login of %q, as Kafka before 1.0 does for wrong credentials",
				login.Name(), login.User()), remedy}
		}
		return reply, 0, err
	}
	answer, err := c.Request(ctx, &kmsg.SASLAuthenticateRequest{Version: version, SASLAuthBytes: message})
	if err != nil {
		return nil, 0, err
	}
	resp := answer.(*kmsg.SASLAuthenticateResponse)
	if resp.ErrorCode != 0 {
		said := kafka.ErrorCode(resp.ErrorCode).String()
		if resp.ErrorMessage != nil && *resp.ErrorMessage != "" {
			said = *resp.ErrorMessage
		}
		return nil, 0, &AuthError{fmt.Sprintf("the server refused the %s login of %q (%.300s)", login.Name(), login.User(), said), remedy}
	}
	const longest = 1 << 40 // milliseconds; keeps the duration from overflowing
	return resp.SASLAuthBytes, time.Duration(min(resp.SessionLifetimeMillis, longest)) * time.Millisecond, nil
}

// renew replaces the connection if its SASL session ends soon. Unlike re-authentication, which
// servers allow once a second, that works with any lifetime.
func (c *Conn) renew(ctx context.Context) error {
	if c.renewAt.IsZero() || time.Now().Before(c.renewAt) {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if !c.whileOpen(func() { c.stopRenewal = cancel }) {
		return net.ErrClosed
	}
	c.nc.Close()
	fresh, err := Dial(ctx, c.addr, c.options)
	if err != nil {
		c.Close()
		return fmt.Errorf("renew the SASL session: %w", err)
	}
	if !c.whileOpen(func() { c.stream, c.renewAt, c.stopRenewal = fresh.stream, fresh.renewAt, nil }) {
		fresh.Close()
		return net.ErrClosed
	}
	return nil
}

// whileOpen calls f, excluding Close, unless c is closed. It reports whether it did.
func (c *Conn) whileOpen(f func()) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.closed {
		f()
	}
	return !c.closed
}

// explainTLS names the cause if the server has refused the client certificate. With TLS 1.3
// its alert arrives after the handshake, and may still be unread when a write fails.
func (c *Conn) explainTLS(err error) error {
	if c.encrypted == nil {
		return err
	}
	if disconnected(err) {
		if _, alert := c.br.Peek(1); alert != nil && !disconnected(alert) {
			err = alert
		}
	}
	return tlsconn.Explain(err)
}
