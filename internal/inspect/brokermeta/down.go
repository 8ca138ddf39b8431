package brokermeta

import (
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Ping returns the Err that Ask would give one of zk's brokers.
func (c *Client) Ping(ctx context.Context, zk *zkmeta.Cluster, b zkmeta.Broker) error {
	q := &inquiry{Client: c, zk: zk, clusterID: zk.ClusterID.Payload}
	return q.askBroker(ctx, c.registered(b)).Err
}

// Down reports whether a broker gave no sign of life although another did. If none did, the fault is more likely
// between this host and the brokers.
func (c *Cluster) Down(id kafka.BrokerID) bool {
	b := c.Broker(id)
	if b == nil {
		return false
	}
	lifeless := errors.Is(b.Err, ErrUnreachable) || errors.Is(b.Err, ErrNoAnswer) || errors.Is(b.Err, ErrOtherCluster)
	return lifeless && slices.ContainsFunc(c.Brokers, Broker.ShowsLife)
}

// ShowsLife reports whether the broker has answered, or has accepted a connection on which this client cannot ask it.
func (b Broker) ShowsLife() bool {
	return b.Err == nil || errors.Is(b.Err, ErrNoListener) || errors.Is(b.Err, ErrLogin) || errors.Is(b.Err, ErrTooOld)
}
