package zkstore_test

import (
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// embedded starts a server in memory and returns options that reach it without a socket.
func embedded(t *testing.T, o zkserver.Options) zkstore.Options {
	t.Helper()
	server, err := zkserver.New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	log, _ := test.NewNullLogger()
	return zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: server.Dial, Log: log}
}

// fault is what happens to a connection at one step.
type fault int

const (
	healthy fault = iota
	broken
	silent // nothing that is written arrives any more
)

// network counts the connections that a client has not closed, and asks step
// for a fault at every dial, before every write and after every read.
type network struct {
	open atomic.Int32
	mu   sync.Mutex // held during step
	step func() fault
}

func (n *network) next() fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.step == nil {
		return healthy
	}
	return n.step()
}

func (n *network) setStep(step func() fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.step = step
}

// carry returns options whose connections go through the network.
func (n *network) carry(opt zkstore.Options) zkstore.Options {
	dial := opt.Dialer
	opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		inner, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		n.open.Add(1)
		c := &faultyConn{Conn: inner, n: n}
		c.step()
		return c, nil
	}
	return opt
}

type faultyConn struct {
	net.Conn
	n              *network
	silent, closed atomic.Bool
}

func (c *faultyConn) step() fault {
	f := c.n.next()
	if f == broken {
		c.Conn.Close()
	} else if f == silent {
		c.silent.Store(true)
	}
	return f
}

func (c *faultyConn) Write(p []byte) (int, error) {
	if c.step(); c.silent.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *faultyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if err == nil && c.step() == broken {
		return 0, net.ErrClosed
	}
	return n, err
}

func (c *faultyConn) Close() error {
	if !c.closed.Swap(true) {
		c.n.open.Add(-1)
	}
	return c.Conn.Close()
}
