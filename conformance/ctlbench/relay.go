package main

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"sync/atomic"
)

// relay stands between the controller and ZooKeeper and notes the largest frame in each
// direction, which the server does not report. A nil relay has seen none.
type relay struct {
	ln                net.Listener
	request, response atomic.Int64
}

func startRelay(addr, zooKeeper string) (*relay, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	r := &relay{ln: ln}
	go func() {
		for {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			server, err := net.Dial("tcp", zooKeeper)
			if err != nil {
				client.Close()
				continue
			}
			go pass(server, client, &r.request)
			go pass(client, server, &r.response)
		}
	}()
	return r, nil
}

// pass copies frames until either side closes.
func pass(to, from net.Conn, largest *atomic.Int64) {
	defer to.Close()
	in := bufio.NewReaderSize(io.TeeReader(from, to), 1<<18)
	for {
		head, err := in.Peek(4)
		if err != nil {
			return
		}
		n := int64(binary.BigEndian.Uint32(head))
		for old := largest.Load(); n > old && !largest.CompareAndSwap(old, n); {
			old = largest.Load()
		}
		if _, err := in.Discard(4 + int(n)); err != nil {
			return
		}
	}
}

// takeLargest returns the largest frames since the last call.
func (r *relay) takeLargest() (request, response int64) {
	if r == nil {
		return 0, 0
	}
	return r.request.Swap(0), r.response.Swap(0)
}

func (r *relay) close() {
	if r != nil {
		r.ln.Close()
	}
}
