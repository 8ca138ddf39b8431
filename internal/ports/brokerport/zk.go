package brokerport

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
)

// Store reads and writes znodes. A brokers.Store implements it. For its methods, run:
//
//	go doc github.com/zkcontroller/zkcontroller/internal/admin/adminzk Store
//	go doc github.com/zkcontroller/zkcontroller/internal/admin/adminzk ReadWriter
type Store = adminzk.Store

// maxZooKeeperRequests limits concurrent ZooKeeper work for clients, so that it does not delay the broker's own.
const maxZooKeeperRequests = 16

var errNoStore = errors.New("this port has no ZooKeeper connection")

// withZooKeeper runs f within the limit of maxZooKeeperRequests.
func (p *Port) withZooKeeper(ctx context.Context, f func() error) error {
	if p.store == nil {
		return errNoStore
	}
	select {
	case p.reads <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("waiting for other ZooKeeper requests: %w", ctx.Err())
	}
	defer func() { <-p.reads }()
	return f()
}
