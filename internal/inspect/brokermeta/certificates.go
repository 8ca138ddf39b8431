package brokermeta

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// certificateHook keeps the certificate that expires first of those that a broker presents.
type certificateHook struct {
	first atomic.Pointer[x509.Certificate]
}

var _ kgo.HookBrokerConnect = (*certificateHook)(nil)

func (h *certificateHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	secured, ok := conn.(*tls.Conn)
	if !ok || err != nil {
		return
	}
	for _, c := range secured.ConnectionState().PeerCertificates {
		if c.NotAfter.Before(time.Now()) { // the handshake has succeeded without it
			continue
		}
		if first := h.first.Load(); first == nil || c.NotAfter.Before(first.NotAfter) {
			h.first.Store(c)
		}
	}
}

// longestNotice is how long before its end a certificate is reported at most.
const longestNotice = 30 * 24 * time.Hour

// Expiry is a broker's certificate that is about to expire.
type Expiry struct {
	Broker      kafka.BrokerID
	Address     string
	Certificate *x509.Certificate
}

func (e Expiry) String() string {
	return fmt.Sprintf("the certificate %.200q at %s expires on %s; new connections fail from then on",
		e.Certificate.Subject, e.Address, e.Certificate.NotAfter.UTC().Format(time.RFC3339))
}

// Advice says what to do before then.
func (e Expiry) Advice() string {
	return "put a renewed certificate into the key store of " + humanize.Broker(e.Broker) + " and restart it"
}

// Expiring returns the certificates whose renewal is overdue. Short-lived ones are always near their end, and are
// renewed automatically, so only the last tenth of a certificate's life counts.
func (c *Cluster) Expiring(now time.Time) (all []Expiry) {
	if c == nil {
		return nil
	}
	for _, b := range c.Brokers {
		cert := b.Certificate
		if cert != nil && cert.NotAfter.Sub(now) < min(longestNotice, cert.NotAfter.Sub(cert.NotBefore)/10) {
			all = append(all, Expiry{b.ID, b.Address, cert})
		}
	}
	return all
}
