package brokerport_test

import (
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestTransactionsAreAuthorized(t *testing.T) {
	l := newLocked(t, false)
	l.lead(t, topic{kafka.TransactionTopic, kafka.TopicID{15: 8}, 1})
	admin := l.ports["broker"].as(t, "admin")
	producer := &kmsg.InitProducerIDResponse{ErrorCode: -1}
	for deadline := time.Now().Add(time.Minute); producer.ErrorCode != 0; {
		if time.Now().After(deadline) {
			t.Fatalf("the coordinator does not start: %+v", producer)
		}
		producer = admin.ask(&kmsg.InitProducerIDRequest{TransactionalID: new("tx"), TransactionTimeoutMillis: 600000}).(*kmsg.InitProducerIDResponse)
	}
	both := &kmsg.AddPartitionsToTxnRequest{Version: 3, TransactionalID: "tx", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: "orders", Partitions: []int32{0}}, {Topic: "secret", Partitions: []int32{0}}}}
	describe := &kmsg.DescribeTransactionsRequest{TransactionalIDs: []string{"tx"}}
	codes := func(c caller, req kmsg.Request, want ...int64) {
		c.t.Helper()
		if got := errorCodes(c.ask(req)); !slices.Equal(got, want) {
			c.t.Errorf("error codes %v, want %v", got, want)
		}
	}
	l.run(t, "all partitions or none", []string{"Write TransactionalId tx", "Write Topic orders"}, func(c caller) {
		codes(c, both, int64(kafka.OperationNotAttempted), int64(kafka.TopicAuthorizationFailed))
		admin.expect(describe, "")
	})
	codes(admin, both)
	l.run(t, "topics are hidden", []string{"Describe TransactionalId tx", "Describe Topic orders"}, func(c caller) {
		c.expect(describe, "orders")
	})
	verify := &kmsg.AddPartitionsToTxnRequest{Version: 5, Transactions: []kmsg.AddPartitionsToTxnRequestTransaction{{TransactionalID: "tx", VerifyOnly: true,
		ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch, Topics: []kmsg.AddPartitionsToTxnRequestTransactionTopic{{Topic: "orders", Partitions: []int32{0}}}}}}
	l.run(t, "a client cannot verify", []string{"All TransactionalId *", "All Topic *"}, func(c caller) {
		codes(c, verify, int64(kafka.ClusterAuthorizationFailed))
	})
	l.run(t, "a broker can", []string{"ClusterAction Cluster"}, func(c caller) { codes(c, verify) })
}
