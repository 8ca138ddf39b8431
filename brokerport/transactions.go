package brokerport

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/transactions"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// transactionNode is a Node that can coordinate transactions.
type transactionNode interface {
	CoordinateTransaction(brokers.TransactionRequest)
}

// transactions returns the broker's transaction coordinator, or nil if it has none.
func (p *Port) transactions() transactionNode {
	if o := p.node.Options(); o.Logs == nil || o.Groups == nil {
		return nil
	}
	node, _ := p.node.(transactionNode)
	return node
}

// coordinateTransaction passes a request to the transaction coordinator.
func (l *Listener) coordinateTransaction(_ context.Context, r *wire.Request) error {
	l.coordinator.CoordinateTransaction(brokers.TransactionRequest{Request: r.Kafka, Reply: r.Reply})
	return nil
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
func (l *Listener) initTransactions(ctx context.Context, req *kmsg.InitProducerIDRequest) (kmsg.Response, error) {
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
