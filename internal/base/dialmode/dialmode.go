// Package dialmode tells zkstore.Dial who is waiting for the session.
package dialmode

import "errors"

// Mode says what Dial does while no server can be reached, and what the session does later. The zero
// value suits a server: both log a warning and keep trying.
type Mode struct {
	// FailFast makes Dial return ErrNoServer if no address has a listener, and give up if no KDC answers.
	FailFast bool
	// Waiting replaces the warning. It is called from another goroutine if each server has failed once and Dial
	// keeps trying. The cause is an ErrNoServer if no address has a listener.
	Waiting func(cause error)
	// GiveUp makes the session count as expired when ZooKeeper has been silent for its whole timeout, and a
	// request fail when it has been throttled for as long. It does not suit a session with ephemeral znodes.
	GiveUp bool
}

// ErrNoServer means that each address refused the connection or names an unknown host.
var ErrNoServer = errors.New("no server is there")
