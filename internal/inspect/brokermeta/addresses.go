package brokermeta

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Dial is an attempt to connect to an address that a broker advertises.
type Dial struct {
	Listener string // empty if the address comes from a bootstrap server
	Address  string
	Err      error
	Local    bool // the connection did not leave this host
}

func (d Dial) open() bool { return d.Err == nil }

func (d Dial) timedOut() bool {
	err, ok := errors.AsType[net.Error](d.Err)
	return ok && err.Timeout()
}

func (d Dial) loopback() bool {
	host, _, _ := net.SplitHostPort(d.Address) // hostPort has made it
	return IsLoopback(host)
}

// IsLoopback reports whether a host name leads each machine to itself.
func IsLoopback(host string) bool {
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.IsLoopback() || ip.IsUnspecified()
	}
	return strings.EqualFold(host, "localhost") || strings.EqualFold(host, "localhost.localdomain")
}

// dial tries all endpoints at the same time.
func (c *Client) dial(ctx context.Context, endpoints []endpoint) []Dial {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout/2)
	defer cancel()
	dials := make([]Dial, len(endpoints))
	var wg sync.WaitGroup
	for i, e := range endpoints {
		d := &dials[i]
		*d = Dial{Listener: e.listener, Address: e.address, Err: c.dropped[e.address]}
		if d.Err != nil {
			continue
		}
		wg.Go(func() {
			conn, err := testhook.Dial(ctx, "tcp", e.address)
			d.Err = err
			if err == nil {
				d.Local = d.loopback() || staysOnHost(conn)
				_ = conn.Close() // nothing was sent
			}
		})
	}
	wg.Wait()
	return dials
}

func staysOnHost(conn net.Conn) bool {
	from, _ := conn.LocalAddr().(*net.TCPAddr)
	to, _ := conn.RemoteAddr().(*net.TCPAddr)
	if from == nil || to == nil {
		return false
	}
	return to.IP.IsLoopback() || to.IP.Equal(from.IP)
}

// rememberDropped spares later checks the wait for addresses that seem to be behind a firewall.
func (c *Client) rememberDropped(answers *Cluster) {
	for _, a := range answers.closedAddresses() {
		if a.mayBeHidden() && a.timedOut() {
			if c.dropped == nil {
				c.dropped = map[string]error{}
			}
			c.dropped[a.Address] = a.Err
		}
	}
}

// ClosedAddress is an advertised address that accepts no connection from this host.
type ClosedAddress struct {
	Dial
	Broker kafka.BrokerID
	Runs   bool             // another address of the broker is open
	OpenOn []kafka.BrokerID // the brokers that show that the listener can be reached from here
}

// mayBeHidden reports whether the address may well work for the clients that it is meant for.
func (a ClosedAddress) mayBeHidden() bool { return a.Runs && a.OpenOn == nil }

func (a ClosedAddress) String() string {
	address := a.Address
	if a.Listener != "" {
		address = a.Listener + "://" + address
	}
	return fmt.Sprintf("broker %d advertises %s, which accepts no connection from here, although that listener does on %s (%v)",
		a.Broker, address, humanize.Brokers(a.OpenOn), a.Err)
}

// Advice says what to do if the address is wrong.
func (a ClosedAddress) Advice() string {
	return "correct advertised.listeners of " + humanize.Broker(a.Broker) + " and restart it"
}

// SuspectAddresses returns the closed addresses whose listener is open on other brokers.
func (c *Cluster) SuspectAddresses() []ClosedAddress {
	return slices.DeleteFunc(c.closedAddresses(), func(a ClosedAddress) bool { return a.OpenOn == nil })
}

func (c *Cluster) closedAddresses() (all []ClosedAddress) {
	if c == nil {
		return nil
	}
	for _, b := range c.Brokers {
		runs := slices.ContainsFunc(b.Dials, Dial.open)
		elsewhere := runs && !slices.ContainsFunc(b.Dials, func(d Dial) bool { return d.Local })
		for _, d := range b.Dials {
			if !d.open() {
				all = append(all, ClosedAddress{Dial: d, Broker: b.ID, Runs: runs, OpenOn: c.openOn(d, elsewhere)})
			}
		}
	}
	return all
}

// openOn returns ClosedAddress.OpenOn. elsewhere says that the broker of the address runs on another host.
func (c *Cluster) openOn(closed Dial, elsewhere bool) (brokers []kafka.BrokerID) {
	if elsewhere && closed.loopback() { // it is for clients on that host, or on the host of its container
		return nil
	}
	mayBeFirewall := elsewhere && closed.timedOut()
	for _, b := range c.Brokers {
		for _, d := range b.Dials {
			avoidsFirewall := mayBeFirewall && d.Local
			if d.open() && d.Listener == closed.Listener && !avoidsFirewall {
				brokers = append(brokers, b.ID)
			}
		}
	}
	return brokers
}

// addressGaps has an entry for each listener that cannot be judged from this host.
func (c *Cluster) addressGaps() (gaps []report.Gap) {
	hidden := map[string][]string{}
	for _, a := range c.closedAddresses() {
		if a.mayBeHidden() {
			hidden[a.Listener] = append(hidden[a.Listener], a.Address)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(hidden)) {
		gaps = append(gaps, report.Gap{
			What: fmt.Sprintf("the listener %s (no connection from here to %s)", name, humanize.List(hidden[name])),
			How:  "run this where its clients run; if they fail too, check advertised.listeners",
		})
	}
	return gaps
}
