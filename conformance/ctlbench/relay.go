package main

import (
	"encoding/binary"
	"io"
	"math"
	"net"
	"sync/atomic"
	"time"
)

// relay stands between the controller and ZooKeeper. It delays requests, counts round trips,
// and notes the largest frame in each direction, which the server does not report.
// A nil relay has seen nothing.
type relay struct {
	ln                net.Listener
	delay             time.Duration
	trace             bool // describe each request
	trips             tripLog
	request, response atomic.Int64
}

func startRelay(addr, zooKeeper string, delay time.Duration, trace bool) (*relay, error) {
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	r := &relay{ln: ln, delay: delay, trace: trace}
	go func() {
		for id := 1; ; id++ {
			client, err := ln.Accept()
			if err != nil {
				return
			}
			go r.serve(id, client, zooKeeper)
		}
	}()
	return r, nil
}

// serve copies in both directions until either side closes. A request is logged before its
// delay and an answer before it is passed on, so the log has the controller's order.
func (r *relay) serve(id int, client net.Conn, zooKeeper string) {
	defer client.Close()
	server, err := net.Dial("tcp", zooKeeper)
	if err != nil {
		return
	}
	defer server.Close()
	log := &connLog{all: &r.trips, id: id, describe: r.trace}
	keep := 8 // xid and opcode
	if r.trace {
		keep = math.MaxInt
	}
	requests, err := delayReads(&frameTap{Conn: client, keep: keep, largest: &r.request, seen: log.request}, r.delay)
	if err != nil {
		return
	}
	// The log comes first: once the controller sees the end, its next request begins a round trip.
	hangUp := func() {
		log.close()
		requests.Close()
	}
	defer hangUp()
	go func() {
		defer hangUp()
		pass(client, &frameTap{Conn: server, keep: 4, largest: &r.response, seen: log.response})
	}()
	pass(server, requests)
}

func pass(to io.Writer, from io.Reader) {
	// The wrapper hides ReadFrom, which would use a smaller buffer.
	io.CopyBuffer(struct{ io.Writer }{to}, from, make([]byte, 1<<18))
}

// frameTap calls seen with the first keep bytes of each frame, once all of it has been read.
type frameTap struct {
	net.Conn
	keep    int
	largest *atomic.Int64
	seen    func(head []byte)
	head    []byte // of the current frame, with its length
	left    int    // bytes of its body still to come
}

func (t *frameTap) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	for p = p[:n]; len(p) > 0; {
		if len(t.head) < 4 {
			k := min(4-len(t.head), len(p))
			if t.head, p = append(t.head, p[:k]...), p[k:]; len(t.head) < 4 {
				break
			}
			t.left = int(binary.BigEndian.Uint32(t.head))
			for old := t.largest.Load(); int64(t.left) > old && !t.largest.CompareAndSwap(old, int64(t.left)); {
				old = t.largest.Load()
			}
		}
		k := min(t.left, len(p))
		t.head = append(t.head, p[:min(k, t.keep-len(t.head[4:]))]...)
		t.left, p = t.left-k, p[k:]
		if t.left == 0 {
			t.seen(t.head[4:])
			t.head = t.head[:0]
		}
	}
	return n, err
}

// takeLargest returns the largest frames since the last call.
func (r *relay) takeLargest() (request, response int64) {
	if r == nil {
		return 0, 0
	}
	return r.request.Swap(0), r.response.Swap(0)
}

// takeRequests returns the requests since the last call.
func (r *relay) takeRequests() []zkRequest {
	if r == nil {
		return nil
	}
	return r.trips.take()
}

func (r *relay) close() {
	if r != nil {
		r.ln.Close()
	}
}
