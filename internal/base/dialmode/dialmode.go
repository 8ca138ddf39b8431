// Package dialmode tells zkstore.Dial who is waiting for the session.
package dialmode

import "errors"

// Mode says what Dial does while no server can be reached. The zero value suits a server: Dial logs
// a warning and keeps trying.
type Mode struct {
	// FailFast makes Dial return ErrNoServer if no address has a listener, and give up if no KDC answers.
	FailFast bool
	// Waiting replaces the warning. It is called from another goroutine if each server has failed once and Dial
	// keeps trying. The cause is an ErrNoServer if no address has a listener.
	Waiting func(cause error)
}

// ErrNoServer means that each address refused the connection or names an unknown host.
var ErrNoServer = errors.New("no server is there")
