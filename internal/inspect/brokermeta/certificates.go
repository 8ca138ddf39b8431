package brokermeta

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// certificateHook keeps the chain by which a broker's certificate is trusted. What the broker
// presents may lack the authority, or have certificates that the client does not need.
type certificateHook struct {
	config *tls.Config
	chain  atomic.Value // []*x509.Certificate
}

var _ kgo.HookBrokerConnect = (*certificateHook)(nil)

func (h *certificateHook) OnBrokerConnect(_ kgo.BrokerMetadata, _ time.Duration, conn net.Conn, err error) {
	secured, ok := conn.(*tls.Conn)
	if !ok || err != nil {
		return
	}
	chains, err := tlsconn.VerifiedChains(h.config, secured.ConnectionState().PeerCertificates)
	if err != nil {
		return
	}
	// A trust store may have an authority and its renewal. Connections work as long as any chain does.
	h.chain.Store(slices.MaxFunc(chains, func(a, b []*x509.Certificate) int { return issuersEnd(a).Compare(issuersEnd(b)) }))
}

// issuersEnd returns when the first authority of a chain expires.
func issuersEnd(chain []*x509.Certificate) time.Time {
	issuers := chain[min(1, len(chain)-1):]
	return slices.MinFunc(issuers, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) }).NotAfter
}

const (
	// longestNotice is how long before its end a certificate is reported at most.
	longestNotice = 30 * 24 * time.Hour
	// shortestManualLife is the life below which even a trusted authority must be one that is renewed automatically.
	shortestManualLife = 7 * 24 * time.Hour
)

// Expiry is a certificate in a broker's chain that is about to expire.
type Expiry struct {
	Broker      kafka.BrokerID
	Address     string
	Certificate *x509.Certificate
	Authority   bool // it is not the broker's own
	Trusted     bool // it is in the trust store
}

func (e Expiry) String() string {
	what := fmt.Sprintf("the certificate %.200q at %s", e.Certificate.Subject, e.Address)
	if e.Authority {
		what = fmt.Sprintf("the authority %.200q of the certificate at %s", e.Certificate.Subject, e.Address)
	}
	return fmt.Sprintf("%s expires on %s; new connections fail from then on", what, e.Certificate.NotAfter.UTC().Format(time.RFC3339))
}

// Advice says what to do before then.
func (e Expiry) Advice() string {
	const trustFirst = "FIRST add its successor to the trust stores of all clients and brokers, or they are locked out; only then "
	install := " into the key store of " + humanize.Broker(e.Broker) + " and restart it"
	switch {
	case e.Trusted && e.Authority:
		return trustFirst + "put a certificate from the new authority" + install
	case e.Trusted:
		return trustFirst + "put the renewed certificate" + install
	case e.Authority:
		return "put a renewed chain" + install + "; if it has a new root, add that to the trust stores of all clients and brokers FIRST"
	}
	return "put a renewed certificate" + install
}

// overdue reports whether the certificate should have been renewed. Short-lived ones are always near their end, and are
// renewed automatically, so only the last tenth of their life counts.
func (e Expiry) overdue(now time.Time) bool {
	life := e.Certificate.NotAfter.Sub(e.Certificate.NotBefore)
	notice := min(longestNotice, life/10)
	if e.Trusted && e.Authority && life >= shortestManualLife { // updating all trust stores takes time
		notice = longestNotice
	}
	return e.Certificate.NotAfter.Sub(now) < notice
}

// Expiring returns the certificates whose renewal is overdue. An authority precedes what it has issued, since it is renewed first.
func (c *Cluster) Expiring(now time.Time) (all []Expiry) {
	if c == nil {
		return nil
	}
	for _, b := range c.Brokers {
		for i, cert := range slices.Backward(b.Chain) {
			e := Expiry{Broker: b.ID, Address: b.Address, Certificate: cert, Authority: i > 0, Trusted: i == len(b.Chain)-1}
			if e.overdue(now) {
				all = append(all, e)
			}
		}
	}
	return all
}
