//go:build !linux

package heldport

import (
	"net"
	"os"
	"syscall"
)

// closeAndHold holds nothing. On macOS, a socket that is bound but does not listen leaves connections
// unanswered, which would change what a client sees of a dead server.
func closeAndHold(ln *net.TCPListener) (*os.File, error) { return nil, ln.Close() }

var besideHolder func(network, address string, c syscall.RawConn) error

func release(holder *os.File) { holder.Close() }
