package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/events"
)

// No node here coordinates transactions, but a client without the right learns that first.

func addPartitionsToTxn(c *check, req *kmsg.AddPartitionsToTxnRequest) {
	c.require(write, transactionalID(req.TransactionalID))
	filterTopics(c, write, &req.Topics)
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
}

func listTransactions(c *check) {
	amend(c, func(resp *kmsg.ListTransactionsResponse) {
		resp.TransactionStates = slices.DeleteFunc(resp.TransactionStates, func(t kmsg.ListTransactionsResponseTransactionState) bool {
			return !c.may(describe, transactionalID(t.TransactionalID))
		})
	})
}
