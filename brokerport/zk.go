package brokerport

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/znodes"
)

// Store reads and writes znodes. A brokers.Store implements it.
type Store = znodes.Store

// maxZooKeeperRequests bounds how many requests of clients are at ZooKeeper at
// one time, so that those do not stand in the way of the broker's own.
const maxZooKeeperRequests = 16

var errNoStore = errors.New("this port has no way to ZooKeeper")

// atZooKeeper runs f as one of maxZooKeeperRequests.
func (p *Port) atZooKeeper(ctx context.Context, f func() error) error {
	if p.store == nil {
		return errNoStore
	}
	select {
	case p.reads <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("waiting for a turn at ZooKeeper: %w", ctx.Err())
	}
	defer func() { <-p.reads }()
	return f()
}
