package brokerport

import (
	"context"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/transactions"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// coordinatingNode is a Node that can coordinate transactions.
type coordinatingNode interface {
	CoordinateTransaction(brokers.TransactionRequest)
	FromBroker(id kafka.BrokerID, serve, drop func())
}

// transactions returns the broker's transaction coordinator, or nil if it has none.
func (p *Port) transactions() coordinatingNode {
	if o := p.node.Options(); o.Logs == nil || o.Groups == nil {
		return nil
	}
	node, _ := p.node.(coordinatingNode)
	return node
}

// coordinateTransaction passes a request to the transaction coordinator.
func (l *Listener) coordinateTransaction(_ context.Context, r *wire.Request) error {
	l.coordinator.CoordinateTransaction(brokers.TransactionRequest{Request: r.Kafka, Reply: r.Reply})
	return nil
}

// unlessCut closes the connection of a broker that the fault cut separates from this one. next must
// only post the request to the Node.
func unlessCut(next handler) handler {
	return func(l *Listener, ctx context.Context, r *wire.Request) error {
		match := requestfault.BrokerClientID.FindStringSubmatch(r.ClientID)
		if match == nil || l.coordinator == nil {
			return next(l, ctx, r)
		}
		id, _ := strconv.ParseInt(match[1], 10, 32) // too high a number becomes one that is never cut
		l.coordinator.FromBroker(kafka.BrokerID(id), func() { l.guard(r, func() error { return next(l, ctx, r) }) }, r.Hangup)
		return nil
	}
}

// listTransactions is served without a coordinator too, because tools ask every broker.
func (l *Listener) listTransactions(ctx context.Context, r *wire.Request) error {
	if l.coordinator != nil {
		return l.coordinateTransaction(ctx, r)
	}
	r.Reply(transactions.NoTransactions(r.Kafka.(*kmsg.ListTransactionsRequest)))
	return nil
}

// initTransactions answers an InitProducerId with a transactional id. It gets a producer id only if
// the coordinator asks for one, since that may take the controller.
func (l *Listener) initTransactions(ctx context.Context, clientID string, req *kmsg.InitProducerIDRequest) (kmsg.Response, error) {
	if l.coordinator == nil {
		return refusedInit(req, kafka.NotCoordinator), nil
	}
	answers := make(chan kmsg.Response, 1)
	r := brokers.TransactionRequest{Request: req, Reply: func(resp kmsg.Response) { answers <- resp }, NeedID: func() { answers <- nil }}
	for {
		l.coordinator.CoordinateTransaction(r)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case resp := <-answers:
			if resp != nil {
				l.explainInit(clientID, req, resp.(*kmsg.InitProducerIDResponse))
				return resp, nil
			}
		}
		id, code := l.nextProducerID(ctx)
		if code != kafka.NoError {
			return refusedInit(req, code), ctx.Err()
		}
		r.NewID = &id
	}
}
