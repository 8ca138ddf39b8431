package actions

import (
	"context"
	"crypto/tls"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

const (
	dialTimeout = 10 * time.Second
	// retryPause is short, because people watch: a new leader is found and an error is shown within a second or so.
	retryPause = 100 * time.Millisecond
)

// newClient returns a Kafka client with the inter-broker user's rights. It connects when it is used.
func newClient(a cluster.ClientAccess, more ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(clientOptions(a), more...)...)
}

func clientOptions(a cluster.ClientAccess) []kgo.Opt {
	options := []kgo.Opt{kgo.SeedBrokers(a.Brokers...), kgo.ClientID("zkcontroller-dashboard"), kgo.Dialer(dialer(a)), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(retryPause), kgo.RetryBackoffFn(func(int) time.Duration { return retryPause })}
	if a.Security != nil && a.Security.SASL != nil {
		options = append(options, kgo.SASL(a.Security.SASL))
	}
	return options
}

// dialer adds TLS itself, because the client cannot add it to a network in memory.
func dialer(a cluster.ClientAccess) func(ctx context.Context, network, address string) (net.Conn, error) {
	dial := a.Dial
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, dialTimeout)
		defer cancel()
		conn, err := dial(ctx, network, address)
		if err != nil || a.Security == nil || a.Security.TLS == nil {
			return conn, err
		}
		config := a.Security.TLS.Clone()
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(address) // it was good enough to dial
		}
		secured := tls.Client(conn, config)
		if err := secured.HandshakeContext(ctx); err != nil {
			conn.Close()
			return nil, err
		}
		return secured, nil
	}
}
