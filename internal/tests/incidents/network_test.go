package incidents

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/memconn"
)

var errRefused = errors.New("connection refused")

// network is a network in memory whose links can be cut and held.
type network struct {
	// latency is the round trip of a party's connections to ZooKeeper and of those from or to a controller. Without it
	// no work would still be under way at the next step.
	latency func(from, to party) time.Duration
	// mirror lets the links of "run" stand for those of whichever broker is the controller. Replication is not affected.
	mirror bool

	mu        sync.Mutex
	budget    int // writes that are left; without any, all links are held for good
	listeners map[string]*listener
	conns     map[*connection]bool
	links     map[link]linkState
	hung      map[party]bool      // all connections to these are held
	starting  map[party]linkState // of all connections to brokers that do not serve yet
}

func newNetwork(budget int, mirror bool, latency func(from, to party) time.Duration) *network {
	return &network{latency: latency, mirror: mirror, budget: budget, listeners: map[string]*listener{},
		conns: map[*connection]bool{}, links: map[link]linkState{}, hung: map[party]bool{}, starting: map[party]linkState{}}
}

func (n *network) exhausted() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.budget <= 0
}

// change calls edit, and applies the new states to the open connections.
func (n *network) change(edit func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	edit()
	for c := range n.conns {
		n.deliver(c)
	}
}

// ping renews the ZooKeeper sessions of a party, as soon as its link is open. Clients ignore the answer.
func (n *network) ping(from party) {
	frame := []byte{0, 0, 0, 8, 0xff, 0xff, 0xff, 0xfe, 0, 0, 0, 11} // the length, xid -2 and the operation
	n.change(func() {
		for c := range n.conns {
			if c.from == from && c.to == zooKeeperID && c.answered {
				c.client.pending = append(c.client.pending, frame...)
			}
		}
	})
}

// purpose says what a connection from one broker to another is for.
type purpose int

const (
	undecided      purpose = iota // nothing was sent yet
	replication                   // or anything else that does not concern a controller
	fromController                // LeaderAndIsr and the like
	toController                  // AlterPartition and the like
)

type connection struct {
	from, to       party
	port           port // of a broker; otherwise anyPort
	purpose        purpose
	client, server *socket
	answered       bool // the server has written
}

// way returns the state of the way to a port. It needs n.mu.
func (n *network) way(from, to party, p port) linkState {
	l := linkOf(from, to)
	return max(n.links[l], n.links[l.to(p)], n.starting[to])
}

// state needs n.mu.
func (n *network) state(c *connection) linkState {
	state := n.way(c.from, c.to, c.port)
	if n.hung[c.to] || n.budget <= 0 {
		state = max(state, held)
	}
	switch {
	case n.mirror && c.purpose == fromController:
		state = max(state, n.way(ourID, c.to, c.port))
	case n.mirror && c.purpose == toController:
		state = max(state, n.links[linkOf(ourID, c.from)])
	}
	return state
}

// deliver passes on what was written to a connection and whether it was closed, unless it is held. It needs n.mu.
func (n *network) deliver(c *connection) {
	state := n.state(c)
	if state == held {
		return
	}
	for _, s := range []*socket{c.client, c.server} {
		if state == open && len(s.pending) > 0 {
			_, _ = s.Conn.Write(s.pending) // the other end may be closed
		}
		s.pending = s.pending[:0]
	}
	for _, s := range []*socket{c.client, c.server} {
		if state == cut || s.closed.Load() {
			s.Conn.Close()
			delete(n.conns, c)
		}
	}
}

// socket is one end of a connection. Its writes never wait.
type socket struct {
	net.Conn
	network    *network
	connection *connection
	pending    []byte // written, but not delivered
	closed     atomic.Bool
	delay      atomic.Int64 // of each read
}

func (s *socket) Read(data []byte) (int, error) {
	if s.closed.Load() {
		return 0, net.ErrClosed
	}
	n, err := s.Conn.Read(data)
	if s.closed.Load() {
		return 0, net.ErrClosed
	}
	if delay := time.Duration(s.delay.Load()); delay > 0 && n > 0 {
		time.Sleep(delay)
	}
	return n, err
}

func (s *socket) Write(data []byte) (int, error) {
	n, c := s.network, s.connection
	n.mu.Lock()
	defer n.mu.Unlock()
	if s.closed.Load() || !n.conns[c] {
		return 0, net.ErrClosed
	}
	if c.purpose == undecided {
		c.purpose = replication
		if !bytes.Contains(data, []byte("-fetcher")) { // in the client id
			c.purpose = toController
			c.server.delay.Store(int64(n.latency(c.from, c.to)))
		}
	}
	c.answered = c.answered || s == c.server
	n.budget--
	s.pending = append(s.pending, data...)
	n.deliver(c)
	return len(data), nil
}

func (s *socket) SetWriteDeadline(time.Time) error { return nil }
func (s *socket) SetDeadline(t time.Time) error    { return s.SetReadDeadline(t) }

func (s *socket) Close() error {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	s.closed.Store(true)
	_ = s.Conn.SetReadDeadline(time.Unix(1, 0)) // ends a read, also while the link is held
	if !s.network.conns[s.connection] {
		return s.Conn.Close()
	}
	s.network.deliver(s.connection)
	return nil
}

// dialer returns the way in which a party connects. For a broker that is as a controller or as anything else.
func (n *network) dialer(from party, asController bool) dialer {
	return func(_ context.Context, _, address string) (net.Conn, error) {
		n.mu.Lock()
		defer n.mu.Unlock()
		l := n.listeners[address]
		if l == nil || n.way(from, l.owner, l.port()) == cut {
			return nil, &net.OpError{Op: "dial", Net: "memory", Addr: memoryAddr(address), Err: errRefused}
		}
		client, server := memconn.Pipe(memconn.Options{Buffer: 1 << 30})
		c := &connection{from: from, to: l.owner, port: l.port(), purpose: replication}
		c.client, c.server = &socket{Conn: client, network: n, connection: c}, &socket{Conn: server, network: n, connection: c}
		switch {
		case from == clientID:
		case l.owner == zooKeeperID:
			c.server.delay.Store(int64(n.latency(from, l.owner)))
		case asController:
			c.purpose = fromController
			c.server.delay.Store(int64(n.latency(from, l.owner)))
		default:
			c.purpose = undecided
		}
		select {
		case l.backlog <- c.server:
			n.conns[c] = true
			return c.client, nil
		default:
			return nil, &net.OpError{Op: "dial", Net: "memory", Addr: memoryAddr(address), Err: errRefused}
		}
	}
}

type listener struct {
	network *network
	owner   party
	address memoryAddr
	backlog chan *socket
}

func (n *network) listen(owner party, address string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.listeners[address] != nil {
		return nil, fmt.Errorf("listen at %s: address already in use", address)
	}
	l := &listener{n, owner, memoryAddr(address), make(chan *socket, 128)}
	n.listeners[address] = l
	return l, nil
}

// portNumbers are the same on every host.
var portNumbers = map[port]int{interBrokerPort: 9092, clientPort: 9093, controlPort: 9094}

func (l *listener) port() port {
	for p, number := range portNumbers {
		if isBroker(l.owner) && strings.HasSuffix(string(l.address), ":"+strconv.Itoa(number)) {
			return p
		}
	}
	return anyPort
}

func (l *listener) Accept() (net.Conn, error) {
	if s, ok := <-l.backlog; ok {
		return s, nil
	}
	return nil, net.ErrClosed
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	if l.network.listeners[string(l.address)] == l {
		delete(l.network.listeners, string(l.address))
		close(l.backlog)
	}
	l.network.mu.Unlock()
	for s := range l.backlog {
		s.Close()
	}
	return nil
}

func (l *listener) Addr() net.Addr { return l.address }

type memoryAddr string

func (memoryAddr) Network() string  { return "memory" }
func (a memoryAddr) String() string { return string(a) }
