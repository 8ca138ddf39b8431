package testenv

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"
)

// maxWritesPerInstant is far above what a cluster of a few topics sends before all its goroutines wait.
const maxWritesPerInstant = 20_000

var errLoop = errors.New("the test has cut all connections to end a loop")

// LoopGuard bounds the steps of a cluster in virtual time. Requests that follow each other without a pause stop
// that clock, so that no timeout would end the test. The guard fails the test instead, and cuts the connections.
type LoopGuard struct {
	t       testing.TB
	mu      sync.Mutex
	instant time.Time
	writes  int
}

// NewLoopGuard returns a guard for one cluster.
func NewLoopGuard(t testing.TB) *LoopGuard { return &LoopGuard{t: t} }

// Watch counts the writes to the connections that dial opens.
func (g *LoopGuard) Watch(dial Dial) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if err := g.step(address); err != nil {
			return nil, err
		}
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return guardedConn{conn, g, address}, nil
	}
}

func (g *LoopGuard) step(address string) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.writes > maxWritesPerInstant {
		return errLoop
	}
	if now := time.Now(); !now.Equal(g.instant) {
		g.instant, g.writes = now, 0
	}
	if g.writes++; g.writes > maxWritesPerInstant {
		g.t.Errorf("LOOP: %d requests without a pause, the last one to %s; all connections are cut from here on", maxWritesPerInstant, address)
	}
	return nil
}

type guardedConn struct {
	net.Conn
	guard   *LoopGuard
	address string
}

func (c guardedConn) Write(data []byte) (int, error) {
	if err := c.guard.step(c.address); err != nil {
		return 0, errors.Join(err, c.Close())
	}
	return c.Conn.Write(data)
}
