// Package heldport keeps a TCP port from other processes while nothing listens on it. Connections
// to a held port are refused. Only Linux can do that; elsewhere the port is simply closed.
package heldport

import (
	"context"
	"net"
	"os"
)

// Port is the port of a listener that was closed.
type Port struct {
	address string
	holder  *os.File // a socket that is bound but does not listen; nil if the port is not held
}

// Hold closes ln and keeps its port until Release. The port is not free at any moment in between.
// After an error ln is closed and the Port is valid too, but others may take it.
func Hold(ln *net.TCPListener) (*Port, error) {
	holder, err := closeAndHold(ln)
	return &Port{address: ln.Addr().String(), holder: holder}, err
}

// Listen opens a listener on the port. Call Release afterwards.
func (p *Port) Listen() (net.Listener, error) {
	var config net.ListenConfig
	if p.holder != nil {
		config.Control = besideHolder
	}
	return config.Listen(context.Background(), "tcp", p.address)
}

// Release ends the hold. It does not affect a listener.
func (p *Port) Release() {
	if p.holder != nil {
		release(p.holder)
	}
}
