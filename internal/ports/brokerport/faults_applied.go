package brokerport

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/ports/requestfault"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// effectTimeout ends the wait for a coordinator that is down or cannot write.
	effectTimeout = 10 * time.Second
	fenceRetry    = 20 * time.Millisecond
)

// bringAbout evicts, rebalances or fences the sender of req, and reports whether it could.
func (l *Listener) bringAbout(ctx context.Context, req kmsg.Request, effect requestfault.Effect) bool {
	ctx, cancel := context.WithTimeout(ctx, effectTimeout)
	defer cancel()
	if effect == requestfault.Fence {
		producer, ok := requestfault.ProducerOf(req)
		return ok && l.fence(ctx, producer)
	}
	resp, ok := awaitReply(ctx, func(reply func(kmsg.Response)) {
		l.node.Coordinate(groups.Request{Request: requestfault.GroupFault(req, effect), Reply: reply})
	}).(*kmsg.HeartbeatResponse)
	return ok && resp.ErrorCode == 0
}

// fence does what a second producer with the same transactional id does first. That raises the
// epoch and aborts the open transaction.
func (l *Listener) fence(ctx context.Context, p requestfault.Producer) bool {
	if l.node.Metadata().Topic(kafka.TransactionTopic) == nil { // coordinatorOf would create it
		return false
	}
	coordinate := l.faults.Broker(l.coordinatorOf(ctx, requestfault.OwnClientID, transactionCoordinator, p.TransactionalID).node).CoordinateTransaction
	if coordinate == nil {
		return false
	}
	var newID *int64
	ask := func(req kmsg.Request) kmsg.Response {
		return awaitReply(ctx, func(reply func(kmsg.Response)) {
			coordinate(brokers.TransactionRequest{Request: req, Reply: reply, NewID: newID, NeedID: func() { reply(nil) }})
		})
	}
	// A producer that is fenced already must not take its successor with it.
	described, ok := ask(&kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{p.TransactionalID}}).(*kmsg.DescribeTransactionsResponse)
	if !ok {
		return false
	}
	state := described.TransactionStates[0]
	if state.ErrorCode != 0 || state.ProducerID != p.ID || state.ProducerEpoch != p.Epoch {
		return false
	}
	for {
		resp, answered := ask(&kmsg.InitProducerIDRequest{TransactionalID: &p.TransactionalID, TransactionTimeoutMillis: state.TimeoutMillis}).(*kmsg.InitProducerIDResponse)
		switch {
		case !answered: // the epochs have run out, or ctx has ended
			id, code := l.nextProducerID(ctx)
			if ctx.Err() != nil || code != kafka.NoError {
				return false
			}
			newID = &id
		case resp.ErrorCode != int16(apierror.ConcurrentTransactions):
			return resp.ErrorCode == 0
		case ctxtime.Sleep(ctx, fenceRetry) != nil:
			return false
		}
	}
}

// awaitReply returns what post's request is answered with, or nil if ctx ends first.
func awaitReply(ctx context.Context, post func(reply func(kmsg.Response))) kmsg.Response {
	answer := make(chan kmsg.Response, 1)
	post(func(resp kmsg.Response) { answer <- resp })
	select {
	case resp := <-answer:
		return resp
	case <-ctx.Done():
		return nil
	}
}
