package incidents

import (
	"context"
	"io"
	"net"
	"sync"
)

// host is the life of one emulated server. Killing it breaks all its connections at once, so that nothing that it
// does while it unwinds is seen by others.
type host struct {
	ctx       context.Context
	terminate context.CancelFunc // as SIGTERM
	crash     func()             // keeps a broker from shutting down in good order; may be nil
	exited    chan struct{}

	mu      sync.Mutex
	dead    bool
	sockets []io.Closer
}

func newHost() *host {
	h := &host{exited: make(chan struct{})}
	h.ctx, h.terminate = context.WithCancel(context.Background())
	return h
}

func (h *host) kill() {
	h.mu.Lock()
	wasDead, sockets := h.dead, h.sockets
	h.dead, h.sockets = true, nil
	h.mu.Unlock()
	for _, s := range sockets {
		s.Close()
	}
	if h.crash != nil && !wasDead {
		h.crash()
	}
	h.terminate()
}

// keep passes on the result of opening a socket, and remembers the socket.
func keep[S io.Closer](h *host, open func() (S, error)) (none S, _ error) {
	s, err := open()
	if err != nil {
		return none, err
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.dead {
		s.Close()
		return none, net.ErrClosed
	}
	h.sockets = append(h.sockets, s)
	return s, nil
}

// dialer makes connections that end with the host.
func (h *host) dialer(dial dialer) dialer {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		return keep(h, func() (net.Conn, error) { return dial(ctx, network, address) })
	}
}

func (h *host) listen(n *network, owner party, address string) (net.Listener, error) {
	l, err := keep(h, func() (net.Listener, error) { return n.listen(owner, address) })
	if err != nil {
		return nil, err
	}
	return hostListener{l, h}, nil
}

type hostListener struct {
	net.Listener
	host *host
}

func (l hostListener) Accept() (net.Conn, error) { return keep(l.host, l.Listener.Accept) }
