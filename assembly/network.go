package assembly

import (
	"context"
	"net"
)

// Network is how Kafka's ports are opened and reached. The zero value is TCP.
type Network struct {
	// Listen opens a port at HOST:PORT; port 0 takes any free one. The listener's
	// address must be a HOST:PORT with the port that was taken.
	Listen func(address string) (net.Listener, error)
	// Dial connects to such a port.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}
