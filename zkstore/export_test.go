package zkstore

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// SetCloseTimeout replaces the time limit of Close, for tests that must not reach it.
func (s *Session) SetCloseTimeout(d time.Duration) { s.closeTimeout = d }

// Expire does what the session does when it learns of its expiry.
func (s *Session) Expire(warning string) { s.expire(warning) }

// BulkTicket is the first step of an attempt to open the bulk connection.
func (s *Session) BulkTicket(ctx context.Context) error {
	_, err := s.bulk.ticket(ctx, s.opt.Servers[0])
	return err
}

// Resolve makes every name stand for the servers, which need no common port.
func (o *Options) Resolve(servers ...string) {
	a := newAddresses()
	ip := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{127, 0, 0, byte(1 + i)}) }
	a.lookUp = func(context.Context, string, string) (ips []netip.Addr, _ error) {
		for i := range servers {
			ips = append(ips, ip(i))
		}
		return ips, nil
	}
	a.connect = func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		wanted, notIP := netip.ParseAddrPort(address)
		for i, server := range servers { // in order, as net.Dialer does for a name
			if notIP == nil && wanted.Addr() != ip(i) {
				continue
			}
			var conn net.Conn
			if conn, err = new(net.Dialer).DialContext(ctx, network, server); err == nil {
				return connTo{conn, ip(i)}, nil
			}
		}
		return nil, err
	}
	o.addresses = a
}

type connTo struct {
	net.Conn
	ip netip.Addr
}

func (c connTo) RemoteAddr() net.Addr { return &net.TCPAddr{IP: c.ip.AsSlice()} }
