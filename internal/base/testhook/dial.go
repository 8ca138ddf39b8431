package testhook

import (
	"context"
	"net"
	"sync/atomic"
)

// Dialer opens a connection.
type Dialer = func(ctx context.Context, network, address string) (net.Conn, error)

var redirected atomic.Pointer[Dialer]

// Redirect makes the tools of this process connect through dial, so that whole commands can run
// against an in-memory cluster in virtual time. A test that calls it must not be parallel.
func Redirect(dial Dialer) (undo func()) {
	redirected.Store(&dial)
	return func() { redirected.Store(nil) }
}

// Redirected reports whether Redirect is in effect.
func Redirected() bool { return redirected.Load() != nil }

// Dial is the DialContext of a zero net.Dialer, unless Redirect is in effect.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	if dial := redirected.Load(); dial != nil {
		return (*dial)(ctx, network, address)
	}
	return new(net.Dialer).DialContext(ctx, network, address)
}
