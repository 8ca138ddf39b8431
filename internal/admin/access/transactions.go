package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// addPartitionsToTxn comes from a broker from version 4 on. A client's partitions are added all or none.
func addPartitionsToTxn(c *check, req *kmsg.AddPartitionsToTxnRequest) {
	if req.Version >= 4 {
		if why := c.need(clusterAction, cluster); why != granted {
			c.response = &kmsg.AddPartitionsToTxnResponse{Version: req.Version, ErrorCode: int16(why.Error)}
		}
		return
	}
	c.require(write, transactionalID(req.TransactionalID))
	if strip(c, &req.Topics, func(t *kmsg.AddPartitionsToTxnRequestTopic) events.RowError { return c.need(write, topic(t.Topic)) }) {
		c.response = apierror.Rows(req, events.RowError{Error: kafka.OperationNotAttempted})
	}
}

func addOffsetsToTxn(c *check, req *kmsg.AddOffsetsToTxnRequest) {
	c.require(write, transactionalID(req.TransactionalID))
	c.require(read, group(req.Group))
}

func txnOffsetCommit(c *check, req *kmsg.TxnOffsetCommitRequest) {
	c.require(write, transactionalID(req.TransactionalID))
	c.require(read, group(req.Group))
	filterTopics(c, read, &req.Topics)
}

func describeTransactions(c *check, req *kmsg.DescribeTransactionsRequest) {
	filter(c, &req.TransactionalIDs, func(id *string) events.RowError { return c.need(describe, transactionalID(*id)) })
	amend(c, func(resp *kmsg.DescribeTransactionsResponse) {
		for i := range resp.TransactionStates {
			s := &resp.TransactionStates[i]
			s.Topics = slices.DeleteFunc(s.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
				return !c.may(describe, topic(t.Topic))
			})
		}
	})
}

func listTransactions(c *check) {
	amend(c, func(resp *kmsg.ListTransactionsResponse) {
		resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
			return !c.may(describe, transactionalID(t.TransactionalID))
		})
	})
}
