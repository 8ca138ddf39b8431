package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// sizes are the lengths in bytes at which a request is treated differently.
type sizes struct {
	large int // its size may be why it fails
	max   int // a broker closes the connection above it
}

// defaultSizes has the default of socket.request.max.bytes.
var defaultSizes = sizes{large: 1 << 20, max: 100 << 20}

const (
	// headerRoom covers the request header and the fields that name the receiver.
	headerRoom = 64
	// maxResponse is above a request's limit, because responses may repeat the topic's name
	// for every partition where requests do not.
	maxResponse = 1 << 30
	// maxDoublings bounds the growth of a large request's timeout.
	maxDoublings = 5
)

// part is one request on the wire. Most items have only one.
type part struct {
	req     control.Request
	encoded []byte // the shared bytes of an UpdateMetadata
}

// size returns the length of the part's frame, a few bytes too high.
func (p part) size(version int16) int {
	if p.encoded != nil {
		return headerRoom + len(p.encoded)
	}
	return headerRoom + len(wire.AppendRequest(nil, p.req, version))
}

// piece is the body of one UpdateMetadata.
type piece struct {
	*control.Metadata
	encoded []byte
}

// divide encodes m in pieces of whole topics, each within limit unless one topic exceeds it.
// Every piece lists the live brokers.
func divide(m *control.Metadata, version int16, limit int) []piece {
	encoded := wire.AppendMetadata(nil, m, version)
	size, rest := headerRoom+len(encoded), m.Partitions
	if size <= limit || m.Full || len(rest) == 0 || rest[0].Topic == rest[len(rest)-1].Topic {
		return []piece{{m, encoded}}
	}
	// Each piece takes an equal share of what is left. Topics differ, so it may need dividing again.
	var pieces []piece
	for left := size/limit + 1; len(rest) > 0; left-- {
		n := len(rest)
		if left > 1 {
			n = topicBoundary(rest, max(1, n/left))
		}
		pieces = append(pieces, divide(&control.Metadata{Partitions: rest[:n], LiveBrokers: m.LiveBrokers}, version, limit)...)
		rest = rest[n:]
	}
	return pieces
}

// topicBoundary returns the start of the topic at n, or its end if it is the first.
func topicBoundary(ps []*control.PartitionState, n int) int {
	step := -1
	if n < len(ps) && ps[n].Topic == ps[0].Topic {
		step = 1
	}
	for n < len(ps) && ps[n].Topic == ps[n-1].Topic {
		n += step
	}
	return n
}

// sizeError is a failure that the request's size may have caused.
type sizeError struct {
	err         error
	size, limit int
}

func (e *sizeError) Unwrap() error { return e.err }

func (e *sizeError) tooLarge() bool { return e.size > e.limit }

func (e *sizeError) Error() string {
	if e.tooLarge() {
		return fmt.Sprintf("%v: the request has %d bytes, and a broker takes at most %d by default: raise its socket.request.max.bytes "+
			"and restart it, or spread the replicas over more brokers", e.err, e.size, e.limit)
	}
	return fmt.Sprintf("%v: the request has %d bytes; unless the broker is shutting down, check its socket.request.max.bytes", e.err, e.size)
}

// weigh considers the size of a request that failed. If a large one timed out, the next
// attempt gets twice the time: it would otherwise start over for ever on a slow network or broker.
func (s *sender) weigh(err error, p part, version int16) error {
	timedOut := errors.Is(err, context.DeadlineExceeded)
	if !timedOut && !closed(err) {
		return err
	}
	size, limits := p.size(version), s.c.d.sizes
	switch {
	case size < limits.large:
		return err
	case timedOut:
		s.doublings = min(s.doublings+1, maxDoublings)
		return fmt.Errorf("%w: the request has %d bytes, and now gets %v", err, size, s.timeout())
	}
	return &sizeError{err, size, limits.max}
}

// timeout returns the time for the next attempt.
func (s *sender) timeout() time.Duration { return s.c.d.o.RequestTimeout << s.doublings }

// isTooLarge reports whether a broker closed the connection on a request above the default limit.
func isTooLarge(err error) bool {
	e, ok := errors.AsType[*sizeError](err)
	return ok && e.tooLarge()
}
