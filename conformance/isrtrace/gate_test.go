package main

import (
	"context"
	"net"
	"sync"
)

// gate stands between a broker and all its connections. While it is shut nothing passes and nothing
// is lost, so peers see what they see of a process after SIGSTOP. The broker's timers go on.
type gate struct {
	mu     sync.Mutex
	opened chan struct{} // closed while the gate is open
	ctx    context.Context
	cut    context.CancelFunc // closes all connections for good, as the death of a process does
}

func newGate() *gate {
	g := &gate{opened: make(chan struct{})}
	g.ctx, g.cut = context.WithCancel(context.Background())
	g.open()
	return g
}

func (g *gate) set(open bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	select {
	case <-g.opened:
		if !open {
			g.opened = make(chan struct{})
		}
	default:
		if open {
			close(g.opened)
		}
	}
}

func (g *gate) open() { g.set(true) }
func (g *gate) shut() { g.set(false) }

// pass waits while the gate is shut, and returns false once it is cut.
func (g *gate) pass() bool {
	g.mu.Lock()
	opened := g.opened
	g.mu.Unlock()
	select {
	case <-opened:
	case <-g.ctx.Done():
	}
	return g.ctx.Err() == nil
}

// relay copies one direction of a connection. Its queue plays the part of the socket buffer.
func (g *gate) relay(to, from net.Conn) {
	queue := make(chan []byte, 256)
	go func() {
		defer close(queue)
		buffer := make([]byte, 4096)
		for {
			n, err := from.Read(buffer)
			if err != nil {
				return
			}
			queue <- append([]byte(nil), buffer[:n]...)
		}
	}()
	defer context.AfterFunc(g.ctx, func() { from.Close() })()
	for data := range queue {
		if g.pass() {
			to.Write(data) // if it fails, the other direction ends the connection
		}
	}
	g.pass()
	to.Close()
}

// guard returns the broker's end of a connection.
func (g *gate) guard(outer net.Conn, err error) (net.Conn, error) {
	if err != nil {
		return nil, err
	}
	inner, own := net.Pipe()
	go g.relay(inner, outer)
	go g.relay(outer, inner)
	return guardedConn{own, outer}, nil
}

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

func (g *gate) dialer(dial dialFunc) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		if g.ctx.Err() != nil {
			return nil, net.ErrClosed
		}
		return g.guard(dial(ctx, network, address))
	}
}

func (g *gate) listener(listen func(string) (net.Listener, error)) func(string) (net.Listener, error) {
	return func(address string) (net.Listener, error) {
		l, err := listen(address)
		if err != nil {
			return nil, err
		}
		return guardedListener{l, g}, nil
	}
}

type guardedListener struct {
	net.Listener
	gate *gate
}

func (l guardedListener) Accept() (net.Conn, error) { return l.gate.guard(l.Listener.Accept()) }

type guardedConn struct {
	net.Conn
	outer net.Conn
}

func (c guardedConn) LocalAddr() net.Addr  { return c.outer.LocalAddr() }
func (c guardedConn) RemoteAddr() net.Addr { return c.outer.RemoteAddr() }
