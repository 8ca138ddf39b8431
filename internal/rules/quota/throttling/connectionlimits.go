package throttling

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"time"
)

// ConnectionLimits holds Kafka's limits on the connections of one node, over all its listeners.
// A nil ConnectionLimits admits every connection.
type ConnectionLimits struct {
	Idle       time.Duration // connections.max.idle.ms; 0 means no limit
	MaxRequest int           // socket.request.max.bytes
	PerIP      int           // max.connections.per.ip
	Overrides  map[netip.Addr]int

	mu   sync.Mutex
	open map[netip.Addr]int
}

// ParseOverrides parses max.connections.per.ip.overrides, a list of HOST:LIMIT. A host name stands
// for all the addresses that it has now.
func ParseOverrides(ctx context.Context, list string) (map[netip.Addr]int, error) {
	overrides := map[netip.Addr]int{}
	for item := range strings.SplitSeq(list, ",") {
		if item = strings.TrimSpace(item); item == "" {
			continue
		}
		colon := strings.LastIndex(item, ":")
		limit, err := strconv.ParseUint(strings.TrimSpace(item[colon+1:]), 10, 31)
		if colon <= 0 || err != nil {
			return nil, fmt.Errorf("%q is not HOST:LIMIT", item)
		}
		addresses, err := net.DefaultResolver.LookupNetIP(ctx, "ip", strings.Trim(item[:colon], "[] "))
		if err != nil {
			return nil, err
		}
		for _, a := range addresses {
			overrides[a.Unmap().WithZone("")] = int(limit)
		}
	}
	return overrides, nil
}

// Enter counts a new connection, unless its address has reached the limit that it returns.
// Connections without an IP address are not counted.
func (l *ConnectionLimits) Enter(remote net.Addr) (limit int, ok bool) {
	ip, counted := l.countedAs(remote)
	if !counted {
		return 0, true
	}
	limit, overridden := l.Overrides[ip]
	if !overridden {
		limit = l.PerIP
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.open[ip] >= limit {
		return limit, false
	}
	if l.open == nil {
		l.open = map[netip.Addr]int{}
	}
	l.open[ip]++
	return limit, true
}

// Leave ends a connection that Enter has admitted.
func (l *ConnectionLimits) Leave(remote net.Addr) {
	ip, counted := l.countedAs(remote)
	if !counted {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.open[ip]--
	if l.open[ip] == 0 {
		delete(l.open, ip)
	}
}

func (l *ConnectionLimits) countedAs(remote net.Addr) (netip.Addr, bool) {
	tcp, ok := remote.(*net.TCPAddr)
	if l == nil || !ok {
		return netip.Addr{}, false
	}
	return tcp.AddrPort().Addr().Unmap().WithZone(""), true
}
