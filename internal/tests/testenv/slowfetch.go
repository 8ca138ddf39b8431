package testenv

import (
	"context"
	"encoding/binary"
	"net"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Dial is the function with which a broker opens connections.
type Dial = func(ctx context.Context, network, address string) (net.Conn, error)

// SlowFetches delays each Fetch request. Once leader epochs have gone back, a follower can truncate and fetch
// again without end, which would stop a virtual clock. So would a delay of requests that hold a mutex.
func SlowFetches(dial Dial, delay time.Duration) Dial {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return slowFetchConn{conn, delay}, nil
	}
}

type slowFetchConn struct {
	net.Conn
	delay time.Duration
}

func (c slowFetchConn) Write(data []byte) (int, error) {
	if len(data) >= 6 && kmsg.Key(binary.BigEndian.Uint16(data[4:])) == kmsg.Fetch {
		time.Sleep(c.delay)
	}
	return c.Conn.Write(data)
}
