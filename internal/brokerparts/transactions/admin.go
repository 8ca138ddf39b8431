package transactions

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (c *Coordinator) describeTransactions(req *kmsg.DescribeTransactionsRequest) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.DescribeTransactionsResponse)
	for _, id := range req.TransactionalIDs {
		_, t, code := c.find(id)
		if code == kafka.NoError && t == nil {
			code = apierror.TransactionalIDNotFound
		}
		row := kmsg.DescribeTransactionsResponseTransactionState{TransactionalID: id, ErrorCode: int16(code)}
		if t != nil {
			row.State, row.TimeoutMillis, row.StartTimestamp = t.state.String(), t.timeoutMillis, t.started
			row.ProducerID, row.ProducerEpoch = t.producerID, t.epoch
			for topic, partitions := range ByTopic(t.partitions) {
				row.Topics = append(row.Topics, kmsg.DescribeTransactionsResponseTransactionStateTopic{Topic: topic, Partitions: partitions})
			}
		}
		resp.TransactionStates = append(resp.TransactionStates, row)
	}
	return resp
}

// NoTransactions returns the answer to ListTransactions of a node that coordinates none.
func NoTransactions(req *kmsg.ListTransactionsRequest) *kmsg.ListTransactionsResponse {
	resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
	for _, name := range slicesx.SortedSet(req.StateFilters) {
		if !slices.Contains(stateNames, name) {
			resp.UnknownStateFilters = append(resp.UnknownStateFilters, name)
		}
	}
	return resp
}

func (c *Coordinator) listTransactions(now time.Time, req *kmsg.ListTransactionsRequest) kmsg.Response {
	for _, p := range c.partitions {
		if p.loading {
			resp := req.ResponseKind().(*kmsg.ListTransactionsResponse)
			resp.ErrorCode = int16(kafka.CoordinatorLoadInProgress)
			return resp
		}
	}
	resp, wall := NoTransactions(req), c.millis(now)
	// Sorted, because the filters may be long and the broker's loop waits.
	states, producers := slices.Sorted(slices.Values(req.StateFilters)), slices.Sorted(slices.Values(req.ProducerIDFilters))
	for _, t := range c.matching(func(t *transaction) bool {
		_, state := slices.BinarySearch(states, t.state.String())
		_, producer := slices.BinarySearch(producers, t.producerID)
		lasts := req.Version < 1 || req.DurationFilterMillis < 0 || wall-t.started > req.DurationFilterMillis
		return !t.unreadable && (state || len(states) == 0) && (producer || len(producers) == 0) && lasts
	}) {
		resp.TransactionStates = append(resp.TransactionStates, kmsg.ListTransactionsResponseTransactionState{
			TransactionalID: t.id, ProducerID: t.producerID, TransactionState: t.state.String()})
	}
	return resp
}
