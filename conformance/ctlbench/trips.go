package main

import (
	"encoding/binary"
	"sync"
	"time"
)

// trips.go: sequential round trips to ZooKeeper. One begins when the controller sends a request
// while none of its requests, on any connection, is unanswered. Pings and notifications do not count.

const (
	xidNotification = -1
	xidPing         = -2
)

type zkRequest struct {
	sent, answered time.Time
	begins         bool // a round trip
	conn           int
	what           string // with -trace
}

// tripLog holds the requests of all connections, in the order in which they were sent.
type tripLog struct {
	mu         sync.Mutex
	requests   []*zkRequest
	unanswered int
}

func (l *tripLog) take() []zkRequest {
	l.mu.Lock()
	defer l.mu.Unlock()
	out := make([]zkRequest, len(l.requests))
	for i, q := range l.requests {
		out[i] = *q
	}
	l.requests = nil
	return out
}

// connLog enters the frames of one connection. ZooKeeper answers them in order.
type connLog struct {
	all      *tripLog
	id       int
	describe bool
	// The first frame in each direction is the handshake, which has no xid.
	greeted, accepted bool
	closed            bool
	waiting           []*zkRequest
}

func xidOf(frame []byte) int32 {
	if len(frame) < 4 {
		return 0
	}
	return int32(binary.BigEndian.Uint32(frame))
}

func (c *connLog) request(frame []byte) {
	q := &zkRequest{conn: c.id}
	switch {
	case !c.greeted:
		c.greeted, q.what = true, "connect"
	case xidOf(frame) == xidPing:
		return
	case c.describe:
		q.what = describeRequest(frame)
	}
	l := c.all
	l.mu.Lock()
	defer l.mu.Unlock()
	if c.closed {
		return
	}
	q.sent, q.begins = time.Now(), l.unanswered == 0
	l.unanswered++
	l.requests, c.waiting = append(l.requests, q), append(c.waiting, q)
}

func (c *connLog) response(frame []byte) {
	if xid := xidOf(frame); c.accepted && (xid == xidPing || xid == xidNotification) {
		return
	}
	c.accepted = true
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	if len(c.waiting) > 0 {
		c.waiting[0].answered = time.Now()
		c.waiting = c.waiting[1:]
		c.all.unanswered--
	}
}

// close gives up the requests that will never be answered.
func (c *connLog) close() {
	c.all.mu.Lock()
	defer c.all.mu.Unlock()
	c.all.unanswered -= len(c.waiting)
	c.waiting, c.closed = nil, true
}

// countTrips returns how many round trips began from start to end, and how many later.
func countTrips(requests []zkRequest, start, end time.Time) (within, later int64) {
	for _, q := range requests {
		switch {
		case !q.begins || q.sent.Before(start):
		case q.sent.After(end):
			later++
		default:
			within++
		}
	}
	return within, later
}
