package zkstore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// dial connects to one server, with TLS if that is configured.
func (o *Options) dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := o.Dialer(ctx, "tcp", addr)
	if err != nil || o.TLS == nil {
		return conn, err
	}
	secured, err := tlsconn.Handshake(ctx, conn, o.TLS, addr)
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		o.addresses.passOver(addr, conn)
	}
	if isTimeout(err) {
		return nil, &abandonedError{why: err, cause: addr + " accepts connections but does not answer the TLS handshake"}
	}
	if err != nil {
		return nil, err
	}
	return tlsConn{secured}, nil
}

type tlsConn struct{ *tls.Conn }

// Close omits the closing alert, which can block for seconds. Callers hold locks.
func (c tlsConn) Close() error { return c.NetConn().Close() }

// asRefusal returns a refusal if that is why a connection to addr got no session, and otherwise nil.
func (l *link) asRefusal(addr string, err error) error {
	if errors.Is(err, ErrRefused) {
		return err
	}
	e, ok := errors.AsType[*tlsconn.Error](tlsconn.Explain(err))
	switch {
	case ok && !e.Closed:
		return refusal{e}
	case ok && l.speaksOnly(addr, speaksPlaintext, speaksTLS):
		return refusef("the server does not speak TLS on this port; give its secureClientPort, or set zookeeper.ssl.client.enable=false")
	}
	return nil
}

var errTLSPort = refusef("the port speaks TLS; set zookeeper.ssl.client.enable=true and a trust store in the configuration or in --zk-tls-config-file, or give the plaintext port")

const probeTimeout = 5 * time.Second

// speaksOnly reports whether a server speaks the other protocol and not ours. It asks each server
// once, before the first session. ZooKeeper closes silently if one side lacks TLS, but also when it
// is full or has no quorum, and with client.portUnification it speaks both.
func (l *link) speaksOnly(addr string, other, ours func(net.Conn) bool) bool {
	if _, done := l.probed.LoadOrStore(addr, true); done || l.granted.Load() != 0 || l.ctx.Err() != nil {
		return false
	}
	// The last probe rules out that the server stopped after the first.
	return l.probe(addr, other) && !l.probe(addr, ours) && l.probe(addr, other)
}

// probe runs a test on a new connection. No test sends credentials or opens a session.
func (l *link) probe(addr string, test func(net.Conn) bool) bool {
	ctx, cancel := context.WithTimeout(l.ctx, min(probeTimeout, l.connectTimeout()))
	defer cancel()
	conn, err := l.opt.Dialer(ctx, "tcp", addr)
	if err != nil {
		return false
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	return test(conn)
}

// speaksPlaintext reports whether the server answers a four-letter word with text, as it does even for a disabled word.
func speaksPlaintext(conn net.Conn) bool {
	var first [1]byte
	_, err := io.WriteString(conn, "srvr\n")
	if err == nil {
		_, err = io.ReadFull(conn, first[:])
	}
	return err == nil && first[0] >= ' '
}

// speaksTLS reports whether the server presents a certificate.
func speaksTLS(conn net.Conn) bool {
	err := tls.Client(conn, &tls.Config{ServerName: "zookeeper", RootCAs: x509.NewCertPool()}).Handshake()
	_, presented := errors.AsType[*tls.CertificateVerificationError](err)
	return presented
}
