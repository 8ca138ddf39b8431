package clientconfig

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// Options returns the options for kgo.NewClient. With TLS they include a dialer,
// whose connection and handshake are limited to dialTimeout.
func (c Config) Options(dialTimeout time.Duration) []kgo.Opt {
	options := []kgo.Opt{kgo.DialTimeout(dialTimeout)}
	if c.tls != nil {
		options = append(options, kgo.Dialer(func(ctx context.Context, network, address string) (net.Conn, error) {
			ctx, cancel := context.WithTimeout(ctx, dialTimeout)
			defer cancel()
			return c.dialTLS(ctx, network, address)
		}))
	} else if testhook.Redirected() {
		options = append(options, kgo.Dialer(testhook.Dial))
	}
	if c.login != nil {
		options = append(options, kgo.SASL(c.login))
	}
	if len(c.Servers) > 0 {
		options = append(options, kgo.SeedBrokers(c.Servers...))
	}
	if c.clientID != "" {
		options = append(options, kgo.ClientID(c.clientID))
	}
	if c.requestTimeout > 0 { // within the limits of franz-go
		options = append(options, kgo.RequestTimeoutOverhead(min(max(c.requestTimeout, time.Second), 15*time.Minute)))
	}
	return options
}

func (c Config) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := testhook.Dial(ctx, network, address)
	if err != nil {
		return nil, err
	}
	secured, err := tlsconn.Handshake(ctx, conn, c.tls, address)
	if err == nil {
		return secured, nil
	}
	if e, ok := errors.AsType[*tlsconn.Error](err); ok && e.Closed {
		e.Err = io.EOF // franz-go would retry a reset until its time is up
	}
	return nil, err
}

// AwaitsTicket reports whether a login is waiting for the KDC, so that the silence is not a broker's.
func (c Config) AwaitsTicket() bool { return c.login.AwaitsTicket() }

// TLS returns the TLS settings, or nil if the protocol has none.
func (c Config) TLS() *tls.Config { return c.tls }
