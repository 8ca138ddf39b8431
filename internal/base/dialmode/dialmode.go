// Package dialmode tells zkstore.Dial who is waiting for the session.
package dialmode

import "errors"

// Mode says what Dial does while no server can be reached.
type Mode int

const (
	Server   Mode = iota // logs a warning and keeps trying
	Patient              // keeps trying; the caller reports the error
	FailFast             // like Patient, but returns ErrNoServer once no address has a listener
)

// ErrNoServer means that each address refused the connection or names an unknown host.
var ErrNoServer = errors.New("no server is there")
