package transactions

import "github.com/zkcontroller/zkcontroller/kafka"

// The codes of the transaction protocol, under Kafka's numbers.
const (
	recordListTooLarge          kafka.ErrorCode = 18
	unsupportedForMessageFormat kafka.ErrorCode = 43
	InvalidProducerIDMapping    kafka.ErrorCode = 49
	invalidTransactionTimeout   kafka.ErrorCode = 50
	concurrentTransactions      kafka.ErrorCode = 51
	producerFenced              kafka.ErrorCode = 90
	transactionalIDNotFound     kafka.ErrorCode = 105
	transactionAbortable        kafka.ErrorCode = 120
)

// appendError maps the result of appending a state record to the client's error code.
func appendError(code kafka.ErrorCode) kafka.ErrorCode {
	switch code {
	case kafka.UnknownTopicOrPartition, kafka.NotEnoughReplicas, kafka.NotEnoughReplicasAfterAppend, kafka.RequestTimedOut:
		return kafka.CoordinatorNotAvailable
	case kafka.NotLeaderOrFollower, kafka.KafkaStorageError:
		return kafka.NotCoordinator
	case kafka.MessageTooLarge, recordListTooLarge:
		return kafka.UnknownServerError
	}
	return code
}

// fencedAs returns code for a client that may be too old to know PRODUCER_FENCED.
func fencedAs(code kafka.ErrorCode, knowsFenced bool) int16 {
	if code == producerFenced && !knowsFenced {
		code = kafka.InvalidProducerEpoch
	}
	return int16(code)
}
