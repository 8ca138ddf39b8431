package main

import (
	"math"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// link is the controller's network link. Each broker has one request in flight, and those that are
// being sent share the link equally, as TCP connections do. As in package dispatch, a request that
// is not sent in time starts again and gets twice as long, as do its remaining pieces. Waiting requests
// are not merged.
type link struct {
	sending  float64 // nanoseconds for a byte
	decoding float64 // the same at the broker, once the request has arrived
	piece    int
	timeout  time.Duration
	flows    []flow // by broker id
	timeouts int    // so far
}

// message is a control request, or a piece of one.
type message struct {
	queued time.Duration
	bytes  int
	more   bool         // another piece follows
	answer events.Event // or nil
}

// flow is the connection to one broker. Times are nanoseconds.
type flow struct {
	queue  []message
	free   float64 // when the last attempt ended
	sent   float64 // bytes of the first message
	failed int     // attempts that timed out, at it and at earlier pieces of its request
}

func newLink(o options) *link {
	l := &link{piece: o.piece, timeout: o.timeout, flows: make([]flow, o.brokers+1)}
	perByte := float64(o.costs.megabyte) / 1e6
	if o.gigabits == 0 { // the brokers take turns at the controller's processors
		l.sending = perByte
	} else {
		l.sending, l.decoding = 8/o.gigabits, perByte
	}
	return l
}

// put queues m, and returns the number of its pieces. Only an UpdateMetadata may be divided.
func (l *link) put(to kafka.BrokerID, m message, divisible bool) (pieces int) {
	f, pieces := &l.flows[to], 1
	if divisible {
		pieces += m.bytes / l.piece
	}
	m.bytes /= pieces
	for range pieces - 1 {
		f.queue = append(f.queue, message{queued: m.queued, bytes: m.bytes, more: true})
	}
	f.queue = append(f.queue, m)
	return pieces
}

// start returns when the first message begins to be sent, or infinity if there is none.
func (f *flow) start() float64 {
	if len(f.queue) == 0 {
		return math.Inf(1)
	}
	return max(f.free, float64(f.queue[0].queued))
}

// deadline returns when f's attempt times out.
func (l *link) deadline(f *flow) float64 { return f.start() + float64(l.timeout<<f.failed) }

// drain delivers all messages, and returns when the last was answered. took is the time of the
// attempt that succeeded.
func (l *link) drain(answered func(m message, took time.Duration)) (end time.Duration) {
	var active []*flow
	for now := 0.0; ; {
		active = active[:0]
		next, least := math.Inf(1), math.Inf(1) // the next start or deadline, and the fewest bytes left
		for i := range l.flows {
			if f := &l.flows[i]; f.start() <= now {
				active, least = append(active, f), min(least, float64(f.queue[0].bytes)-f.sent)
				next = min(next, l.deadline(f))
			} else {
				next = min(next, f.start())
			}
		}
		perByte := float64(len(active)) * l.sending
		switch {
		case len(active) == 0 && math.IsInf(next, 1):
			return end
		case len(active) == 0 || next < now+least*perByte:
			least, now = (next-now)/perByte, next
		default:
			now += least * perByte
		}
		for _, f := range active {
			m, began := f.queue[0], f.start()
			if f.sent += least; f.sent > float64(m.bytes)-0.5 { // allows for rounding
				f.queue[0] = message{}
				*f = flow{queue: f.queue[1:], free: now + float64(m.bytes)*l.decoding, failed: f.failed}
				if !m.more {
					f.failed = 0
				}
				end = max(end, time.Duration(f.free))
				answered(m, time.Duration(f.free-began))
			} else if now >= l.deadline(f) {
				*f = flow{queue: f.queue, free: now, failed: f.failed + 1}
				l.timeouts++
			}
		}
	}
}
