package endpoint

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// spareLifetime is how long the connection of an optional request serves further ones. Every CreateTopics makes
// such a request, they come in bursts, and TCP, TLS and SASL each cost round trips.
const spareLifetime = time.Second

// spareConn is an idle connection to a broker, which may have been closed.
type spareConn struct {
	*wire.Conn
	broker kafka.Broker
	until  time.Time
}

// keepNew offers a new connection as the spare one. It is closed at the end of its lifetime, but not under a request.
func (r *relay) keepNew(conn *wire.Conn, b kafka.Broker) {
	s := &spareConn{conn, b, time.Now().Add(spareLifetime)}
	time.AfterFunc(spareLifetime, func() { r.drop(s) })
	r.keep(s)
}

// drop closes s if it is the spare connection.
func (r *relay) drop(s *spareConn) {
	if r.spare.CompareAndSwap(s, nil) {
		s.Close()
	}
}

// keep makes a connection the spare one, or closes it if there is one already.
func (r *relay) keep(s *spareConn) {
	if !r.spare.CompareAndSwap(nil, s) {
		s.Close()
	} else if !time.Now().Before(s.until) {
		r.drop(s)
	}
}

// askSpare returns the response on the spare connection, or nil if a new connection is needed.
func (r *relay) askSpare(ctx context.Context, brokers []kafka.Broker, req kmsg.Request) kmsg.Response {
	s := r.spare.Swap(nil)
	if s == nil {
		return nil
	}
	if !slices.ContainsFunc(brokers, func(b kafka.Broker) bool { return b.ID == s.broker.ID && b.Epoch == s.broker.Epoch }) {
		s.Close()
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, brokerAckTimeout)
	defer cancel()
	resp, _ := r.exchange(ctx, s.broker, s.Conn, req, func(ctx context.Context) (kmsg.Response, error) {
		resp, err := s.Request(ctx, req) // a failure closes the connection
		if err == nil {
			r.keep(s)
		}
		return resp, err
	})
	return resp
}

// close closes the spare connection and those of unanswered requests. It does nothing if r is nil.
func (r *relay) close() {
	if r == nil {
		return
	}
	r.waiting.Close()
	if s := r.spare.Swap(nil); s != nil {
		s.Close()
	}
}
