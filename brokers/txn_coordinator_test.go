package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker 2 takes over with a decision that broker 3 lacks. It must write no marker until that is
// committed: if it dies first, broker 3 goes on with an open transaction.
func TestNewCoordinatorActsOnlyOnCommittedDecisions(t *testing.T) {
	for successor, want := range map[kafka.BrokerID]string{2: "CompleteCommit", 3: "Ongoing"} {
		synctest.Test(t, func(t *testing.T) {
			c := newClusterOf(t, func(b *brokers.Options) {
				b.Version, b.Logs, b.Groups = kafka.V3_9IV0, &brokers.LogOptions{}, new(groups.DefaultOptions())
			}, nil)
			defer c.end(t)
			c.internalTopic(t, kafka.TransactionTopic, 1, 0)
			c.beginTransaction(1)
			c.transact(t, 0, 1)
			c.fault(t, brokers.FaultRequest{Broker: 3, Op: "pause", Partitions: []string{kafka.TransactionTopic + "-0"}})
			c.host.Node(1).CoordinateTransaction(brokers.TransactionRequest{Reply: func(kmsg.Response) {},
				Request: &kmsg.EndTxnRequest{TransactionalID: "id", ProducerID: 7, Commit: true}})
			time.Sleep(time.Second)
			c.internalTopic(t, kafka.TransactionTopic, 2, 1)
			time.Sleep(2 * time.Second)
			consumer := fetchCommitted(c.host.Node(1), 0)
			if got := transactionState(c.host.Node(2)); got != "COORDINATOR_LOAD_IN_PROGRESS" || len(consumer) > 0 {
				t.Errorf("before the decision is committed: %s, and %d answers to a consumer", got, len(consumer))
			}
			if successor == 3 {
				c.internalTopic(t, kafka.TransactionTopic, 3, 2)
			}
			c.fault(t, brokers.FaultRequest{Broker: 3, Op: "resume"})
			time.Sleep(2 * time.Second)
			if got := transactionState(c.host.Node(successor)); got != want || (len(consumer) > 0) != (successor == 2) {
				t.Errorf("at broker %d: %s, want %s; %d answers to a consumer", successor, got, want, len(consumer))
			}
		})
	}
}

func coordinateTransaction(n *brokers.Node, req kmsg.Request) kmsg.Response {
	answer := make(chan kmsg.Response, 1)
	n.CoordinateTransaction(brokers.TransactionRequest{Request: req, NewID: new(int64(7)), Reply: func(r kmsg.Response) { answer <- r }})
	return <-answer
}

// beginTransaction has producer 7 open a transaction in t-0.
func (c *cluster) beginTransaction(coordinator kafka.BrokerID) {
	n := c.host.Node(coordinator)
	coordinateTransaction(n, &kmsg.InitProducerIDRequest{TransactionalID: new("id"), TransactionTimeoutMillis: 60000})
	coordinateTransaction(n, &kmsg.AddPartitionsToTxnRequest{TransactionalID: "id", ProducerID: 7,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "t", Partitions: []int32{0}}}})
}

// transactionState returns the state of that transaction, or the error.
func transactionState(n *brokers.Node) string {
	s := coordinateTransaction(n, &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"id"}}).(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
	if s.ErrorCode != 0 {
		return kafka.ErrorCode(s.ErrorCode).String()
	}
	return s.State
}
