package dedicated

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/role"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Counted returns ln, counting the connections that it accepts. f may be nil.
func (f *Preflight) Counted(ln net.Listener) net.Listener {
	if f == nil {
		return ln
	}
	return countedListener{ln, f}
}

type countedListener struct {
	net.Listener
	f *Preflight
}

func (l countedListener) Accept() (net.Conn, error) {
	defer l.f.accepted.Add(1)
	return l.Listener.Accept()
}

// wrongAddress says why a published address leads to another server, or returns "".
func (f *Preflight) wrongAddress(brokers []brokerFacts) string {
	for _, own := range f.o.Advertised {
		for _, b := range brokers {
			if slices.ContainsFunc(b.Endpoints, func(e kafka.Endpoint) bool { return strings.EqualFold(address(e), address(own)) }) {
				return fmt.Sprintf("broker %d has registered its address %s", b.ID, zkpaths.FormatEndpoint(own))
			}
		}
	}
	if e := f.foreign.Load(); e != nil {
		return "another server answers at its address " + zkpaths.FormatEndpoint(*e)
	}
	return ""
}

// awaitAddresses delays the first election until the published addresses are checked. Behind NAT that can take
// the whole timeout, which only a takeover can afford.
func (f *Preflight) awaitAddresses(ctx context.Context, checked <-chan struct{}) {
	var limit <-chan time.Time
	if !f.takeOver {
		limit = time.After(role.LateAnswerWait)
	}
	select {
	case <-checked:
	case <-limit:
	case <-ctx.Done():
	}
}

// checkAddresses connects to the published addresses until each has led to this process, and calls checked after
// each round. An answer comes from another server if no listener of ours has accepted a connection meanwhile. That
// needs no credentials, and holds behind a proxy too. Silence proves nothing: this host may have no route to its own
// address.
func (f *Preflight) checkAddresses(ctx context.Context, checked func()) {
	for open := slices.Clone(f.o.Advertised); ; {
		before := f.foreign.Load()
		var foreign *kafka.Endpoint
		open = slices.DeleteFunc(open, func(e kafka.Endpoint) bool {
			accepted := f.accepted.Load()
			answered := f.answersAt(ctx, e)
			arrived := f.accepted.Load() != accepted
			if answered && !arrived {
				foreign = &e
			}
			return answered && arrived && before == nil // one connection of a client must not clear a wrong address for good
		})
		f.foreign.Store(foreign)
		if (before == nil) != (foreign == nil) {
			f.wake()
		}
		checked()
		if len(open) == 0 || ctxtime.Sleep(ctx, probeInterval) != nil {
			return
		}
	}
}

// answersAt reports whether a server shows a certificate at e, or replies to ApiVersions, which needs no login.
func (f *Preflight) answersAt(ctx context.Context, e kafka.Endpoint) (answered bool) {
	ctx, cancel := context.WithTimeout(ctx, inquiryTimeout)
	defer cancel()
	dial := f.o.Dial.Dialer
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	raw, err := dial(ctx, "tcp", address(e))
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { raw.Close() })
	conn := raw
	if e.Protocol == kafka.SSL || e.Protocol == kafka.SASLSSL {
		// Any certificate will do, since nothing secret is sent and the reply is not used.
		conn = tls.Client(raw, &tls.Config{ServerName: e.Host, InsecureSkipVerify: true,
			VerifyConnection: func(tls.ConnectionState) error { answered = true; return nil },
			// To leave is quieter than to offer no certificate, which the server would log.
			GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { raw.Close(); return nil, net.ErrClosed }})
	}
	if _, err := conn.Write(kmsg.NewRequestFormatter().AppendRequest(nil, new(kmsg.ApiVersionsRequest), 0)); err != nil {
		return answered
	}
	n, _ := conn.Read(make([]byte, 4096))
	return answered || n > 0
}
