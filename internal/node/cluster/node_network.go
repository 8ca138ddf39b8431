package cluster

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Network is how Kafka's ports are opened and reached. The zero value is TCP.
type Network struct {
	// Listen opens a port at HOST:PORT; port 0 takes any free one. The listener's
	// address must be a HOST:PORT with the port that was taken. If it is a *net.TCPListener, a Cluster
	// keeps the port through a broker's faults, and does not call Listen for it again.
	Listen func(address string) (net.Listener, error)
	// Dial connects to such a port.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

func (n Network) listen(address string) (net.Listener, error) {
	if n.Listen != nil {
		return n.Listen(address)
	}
	return net.Listen("tcp", address)
}

// open listens on address and returns the bound port number.
func (n Network) open(name, address string, s *nodesecurity.Settings) (net.Listener, int32, error) {
	ln, err := n.listen(address)
	if err != nil {
		return nil, 0, fmt.Errorf("open listener %s://%s: %w; give another port, or stop the process that uses it", name, address, err)
	}
	if inMemory, ok := ln.(*memoryListener); ok {
		inMemory.buffered.Store(s.Server(name) != nil)
	}
	_, text, err := net.SplitHostPort(ln.Addr().String())
	var port int
	if err == nil {
		port, err = strconv.Atoi(text)
	}
	if err != nil {
		ln.Close()
		return nil, 0, fmt.Errorf("open listener %s://%s: its address %s has no port: %w", name, address, ln.Addr(), err)
	}
	return ln, int32(port), nil
}

// Listener is a port of a controller. Its name selects its settings in ControllerOptions.Security.
type Listener struct {
	Name string // such as PLAINTEXT
	Bind string // HOST:PORT; no host is all interfaces, port 0 any free one
	// Advertise lists the endpoints published to brokers and clients. Port 0 stands for the bound
	// port, and an empty or wildcard host for this machine's name.
	Advertise []kafka.Endpoint
}

// boundListener is an open port that is not served yet.
type boundListener struct {
	net.Listener
	name string
}

type boundListeners struct {
	open       []boundListener
	advertised []kafka.Endpoint
}

// take passes ownership of the open ports to the caller.
func (b *boundListeners) take() []boundListener {
	open := b.open
	b.open = nil
	return open
}

func (b *boundListeners) names() (names []string) {
	for _, l := range b.open {
		names = append(names, l.name)
	}
	return names
}

func (b *boundListeners) closeUnserved() {
	for _, l := range b.open {
		l.Close()
	}
}

func bindListeners(n Network, listeners []Listener, s *nodesecurity.Settings) (*boundListeners, error) {
	b := &boundListeners{}
	for _, l := range listeners {
		ln, port, err := n.open(l.Name, l.Bind, s)
		if err != nil {
			b.closeUnserved()
			return nil, err
		}
		b.open = append(b.open, boundListener{ln, l.Name})
		for _, e := range l.Advertise {
			if e.Port == 0 {
				e.Port = port
			}
			if e.Host, err = ReachableHost(e.Host); err != nil {
				b.closeUnserved()
				return nil, fmt.Errorf("listener %s://%s: %w; give an advertised listener", l.Name, l.Bind, err)
			}
			b.advertised = append(b.advertised, e)
		}
	}
	var err error
	if b.advertised, err = withProtocols(b.advertised, s); err != nil {
		b.closeUnserved()
		return nil, err
	}
	return b, nil
}

// ReachableHost returns the machine's name for a host that stands for all
// interfaces, as Kafka does, and any other host as it is.
func ReachableHost(host string) (string, error) {
	if host != "" && host != "0.0.0.0" && host != "::" {
		return host, nil
	}
	name, err := os.Hostname()
	if err != nil {
		return "", fmt.Errorf("it names no host and this machine's name is unknown: %w", err)
	}
	return name, nil
}
