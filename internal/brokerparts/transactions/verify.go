package transactions

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Verification is a leader's question whether partitions are part of a producer's open transaction.
// Asking is up to the broker; this file has what Kafka's AddPartitionsToTxnManager makes of the answer.
type Verification struct {
	TransactionalID string
	ProducerID      int64
	ProducerEpoch   int16
	Partitions      []kafka.TopicPartition
	KnowsAbortable  bool // the producer understands TRANSACTION_ABORTABLE
}

// Row returns v as a row of AddPartitionsToTxn.
func (v Verification) Row() kmsg.AddPartitionsToTxnRequestTransaction {
	row := addRow{TransactionalID: v.TransactionalID, ProducerID: v.ProducerID, ProducerEpoch: v.ProducerEpoch, VerifyOnly: true}
	for topic, partitions := range ByTopic(union(v.Partitions, nil)) {
		row.Topics = append(row.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{Topic: topic, Partitions: partitions})
	}
	return row
}

// RefuseAll returns code for each partition of v.
func (v Verification) RefuseAll(code kafka.ErrorCode) map[kafka.TopicPartition]kafka.ErrorCode {
	refused := make(map[kafka.TopicPartition]kafka.ErrorCode, len(v.Partitions))
	for _, tp := range v.Partitions {
		refused[tp] = code
	}
	return refused
}

// Verdicts is a coordinator's answer to some verifications.
type Verdicts struct {
	skipped bool // the coordinator does not verify
	all     kafka.ErrorCode
	codes   map[verdictKey]kafka.ErrorCode
}

type verdictKey struct {
	id string
	tp kafka.TopicPartition
}

// VerdictsOf reads a response. err means that none arrived; without either, the coordinator is too old
// to verify, and everything passes.
func VerdictsOf(resp *kmsg.AddPartitionsToTxnResponse, err error) Verdicts {
	switch {
	case err != nil:
		return Verdicts{all: kafka.NetworkException}
	case resp == nil:
		return Verdicts{skipped: true}
	case kafka.ErrorCode(resp.ErrorCode) == kafka.ClusterAuthorizationFailed: // of the broker, not the producer
		return Verdicts{all: kafka.InvalidTxnState}
	}
	v := Verdicts{all: kafka.ErrorCode(resp.ErrorCode), codes: map[verdictKey]kafka.ErrorCode{}}
	for _, row := range resp.Transactions {
		for _, t := range row.Topics {
			for _, p := range t.Partitions {
				v.codes[verdictKey{row.TransactionalID, kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}}] = kafka.ErrorCode(p.ErrorCode)
			}
		}
	}
	return v
}

// Refused returns the partitions of v that must not be written to, with their errors.
func (vs Verdicts) Refused(v Verification) map[kafka.TopicPartition]kafka.ErrorCode {
	if vs.skipped {
		return nil
	}
	if vs.all != kafka.NoError {
		return v.RefuseAll(vs.all)
	}
	refused := map[kafka.TopicPartition]kafka.ErrorCode{}
	for _, tp := range v.Partitions {
		switch code, ok := vs.codes[verdictKey{v.TransactionalID, tp}]; {
		case !ok:
			refused[tp] = kafka.NetworkException
		case code == apierror.ProducerFenced:
			refused[tp] = kafka.InvalidProducerEpoch
		case code == apierror.TransactionAbortable && !v.KnowsAbortable:
			refused[tp] = kafka.InvalidTxnState
		case code == kafka.OperationNotAttempted: // the coordinator does not know another partition yet
			refused[tp] = kafka.CoordinatorNotAvailable
		case code != kafka.NoError:
			refused[tp] = code
		}
	}
	return refused
}

// ProduceError returns the code and message with which a Produce is refused after a failed
// verification. Producers do not expect a coordinator's errors there, but all retry NOT_ENOUGH_REPLICAS.
func ProduceError(code kafka.ErrorCode) (kafka.ErrorCode, string) {
	switch code {
	case kafka.InvalidTxnState:
		return code, "Partition was not added to the transaction"
	case apierror.ConcurrentTransactions, kafka.NetworkException, kafka.CoordinatorLoadInProgress, kafka.CoordinatorNotAvailable, kafka.NotCoordinator:
		return kafka.NotEnoughReplicas, "Unable to verify the partition has been added to the transaction. Underlying error: " + code.String()
	}
	return code, ""
}
