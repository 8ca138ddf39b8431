package endpoint

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// spareLifetime is how long the connection of an optional request serves further ones. Every CreateTopics makes
// such a request, they come in bursts, and TCP, TLS and SASL each cost round trips.
const spareLifetime = time.Second

// spareConn is an idle connection to a broker, which may have been closed.
type spareConn struct {
	*wire.Conn
	broker kafka.Broker
}

// keep makes a connection the spare one, or closes it if there is one already.
func (r *relay) keep(s *spareConn) {
	if !r.spare.CompareAndSwap(nil, s) {
		s.Close()
	}
}

// askSpare returns the response on the spare connection, or nil if a new connection is needed.
func (r *relay) askSpare(ctx context.Context, brokers []kafka.Broker, req kmsg.Request) kmsg.Response {
	s := r.spare.Swap(nil)
	if s == nil {
		return nil
	}
	if slices.ContainsFunc(brokers, func(b kafka.Broker) bool { return b.ID == s.broker.ID && b.Epoch == s.broker.Epoch }) {
		ctx, cancel := context.WithTimeout(ctx, brokerAckTimeout)
		defer cancel()
		if resp, err := s.Request(ctx, req); err == nil {
			r.keep(s)
			return resp
		}
	}
	s.Close()
	return nil
}

// close closes the spare connection. It does nothing if r is nil.
func (r *relay) close() {
	if r == nil {
		return
	}
	if s := r.spare.Swap(nil); s != nil {
		s.Close()
	}
}
