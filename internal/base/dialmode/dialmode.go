// Package dialmode tells zkstore.Dial who is waiting for the session. The mode travels in the
// context because zkstore's options are public, and only this program's tools need it.
package dialmode

import (
	"context"
	"errors"
)

// Mode says what Dial does while no server can be reached.
type Mode int

const (
	Server   Mode = iota // logs a warning and keeps trying
	Patient              // keeps trying; the caller reports the error
	FailFast             // like Patient, but returns ErrNoServer once no address has a listener
)

// ErrNoServer means that each address refused the connection or names an unknown host.
var ErrNoServer = errors.New("no server is there")

type key struct{}

// With returns a context in which Dial uses the mode.
func With(ctx context.Context, m Mode) context.Context { return context.WithValue(ctx, key{}, m) }

// Of returns the mode of ctx, by default Server.
func Of(ctx context.Context) Mode {
	m, _ := ctx.Value(key{}).(Mode)
	return m
}
