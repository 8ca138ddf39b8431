package cluster

import (
	"context"
	"net"
	"sync"
)

type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// severable is a dialer whose connections can be cut for good.
type severable struct {
	with  dialer
	mu    sync.Mutex
	cut   bool
	conns map[net.Conn]struct{}
}

// newSeverable dials with another dialer; nil is TCP.
func newSeverable(with dialer) *severable {
	if with == nil {
		with = (&net.Dialer{}).DialContext
	}
	return &severable{with: with, conns: map[net.Conn]struct{}{}}
}

func (s *severable) dial(ctx context.Context, network, address string) (net.Conn, error) {
	c, err := s.with(ctx, network, address)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.cut {
		c.Close()
		return nil, net.ErrClosed
	}
	s.conns[c] = struct{}{}
	return severableConn{c, s}, nil
}

func (s *severable) sever() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.cut = true
	for c := range s.conns {
		c.Close()
	}
}

type severableConn struct {
	net.Conn
	line *severable
}

// Close closes the connection and forgets it.
func (c severableConn) Close() error {
	c.line.mu.Lock()
	delete(c.line.conns, c.Conn)
	c.line.mu.Unlock()
	return c.Conn.Close()
}
