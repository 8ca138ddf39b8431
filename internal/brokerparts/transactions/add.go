package transactions

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The rows of the batched AddPartitionsToTxn, into which that of clients is converted.
type (
	addRow    = kmsg.AddPartitionsToTxnRequestTransaction
	addResult = kmsg.AddPartitionsToTxnResponseTransaction
)

// addPartitionsToTxn serves clients up to version 3, and brokers from version 4 on.
func (c *Coordinator) addPartitionsToTxn(now time.Time, req *kmsg.AddPartitionsToTxnRequest, reply func(kmsg.Response)) {
	resp := req.ResponseKind().(*kmsg.AddPartitionsToTxnResponse)
	if req.Version < 4 {
		row := addRow{TransactionalID: req.TransactionalID, ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch}
		for _, t := range req.Topics {
			row.Topics = append(row.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic(t))
		}
		c.addRow(now, row, req.Version, func(result addResult) {
			for _, t := range result.Topics {
				out := kmsg.AddPartitionsToTxnResponseTopic{Topic: t.Topic}
				for _, p := range t.Partitions {
					out.Partitions = append(out.Partitions, kmsg.AddPartitionsToTxnResponseTopicPartition(p))
				}
				resp.Topics = append(resp.Topics, out)
			}
			reply(resp)
		})
		return
	}
	open := len(req.Transactions)
	if resp.Transactions = make([]addResult, open); open == 0 {
		reply(resp)
	}
	for i, row := range req.Transactions {
		c.addRow(now, row, req.Version, func(result addResult) {
			resp.Transactions[i] = result
			if open--; open == 0 {
				reply(resp)
			}
		})
	}
}

// addRow adds or verifies the partitions of one transaction, all or none.
func (c *Coordinator) addRow(now time.Time, row addRow, version int16, done func(addResult)) {
	who := producer{row.TransactionalID, row.ProducerID, row.ProducerEpoch}
	var tps []kafka.TopicPartition
	for _, t := range row.Topics {
		tps = appendPartitions(tps, t.Topic, t.Partitions)
	}
	tps = union(tps, nil)
	answer := func(of func(kafka.TopicPartition) kafka.ErrorCode) {
		result := addResult{TransactionalID: row.TransactionalID}
		for topic, partitions := range ByTopic(tps) {
			out := kmsg.AddPartitionsToTxnResponseTransactionTopic{Topic: topic}
			for _, n := range partitions {
				code := apierror.ForVersion(of(kafka.TopicPartition{Topic: topic, Partition: n}), kmsg.AddPartitionsToTxn, version)
				out.Partitions = append(out.Partitions, kmsg.AddPartitionsToTxnResponseTransactionTopicPartition{Partition: n, ErrorCode: int16(code)})
			}
			result.Topics = append(result.Topics, out)
		}
		done(result)
	}
	unfit := func(tp kafka.TopicPartition) kafka.ErrorCode {
		if version < 4 && (tp.Topic == kafka.OffsetsTopic || tp.Topic == kafka.TransactionTopic) {
			return kafka.TopicAuthorizationFailed
		}
		if _, known := c.broker.Leader(tp); !known {
			return kafka.UnknownTopicOrPartition
		}
		return kafka.OperationNotAttempted
	}
	switch {
	case slices.ContainsFunc(tps, func(tp kafka.TopicPartition) bool { return unfit(tp) != kafka.OperationNotAttempted }):
		answer(unfit)
	case row.VerifyOnly:
		answer(func(tp kafka.TopicPartition) kafka.ErrorCode { return c.verify(who, tp) })
	default:
		c.add(now, who, tps, func(code kafka.ErrorCode) { answer(func(kafka.TopicPartition) kafka.ErrorCode { return code }) })
	}
}

// verify returns NoError if tp is part of the producer's open transaction (KIP-890).
func (c *Coordinator) verify(who producer, tp kafka.TopicPartition) kafka.ErrorCode {
	t, code := c.owned(who)
	switch {
	case code != kafka.NoError:
		return code
	case t.state.prepared():
		return apierror.ConcurrentTransactions
	case !t.includes(tp):
		return apierror.TransactionAbortable
	}
	return kafka.NoError
}

func (c *Coordinator) addOffsetsToTxn(now time.Time, req *kmsg.AddOffsetsToTxnRequest, reply func(kmsg.Response)) {
	tp := kafka.TopicPartition{Topic: kafka.OffsetsTopic, Partition: c.broker.OffsetsPartition(req.Group)}
	c.add(now, producer{req.TransactionalID, req.ProducerID, req.ProducerEpoch}, []kafka.TopicPartition{tp}, func(code kafka.ErrorCode) {
		resp := req.ResponseKind().(*kmsg.AddOffsetsToTxnResponse)
		resp.ErrorCode = int16(apierror.ForVersion(code, kmsg.AddOffsetsToTxn, req.Version))
		reply(resp)
	})
}

// add makes partitions part of the producer's transaction, which it begins if none is open.
func (c *Coordinator) add(now time.Time, who producer, tps []kafka.TopicPartition, done func(kafka.ErrorCode)) {
	c.serve(now, func(now time.Time) *transaction {
		t, code := c.owned(who)
		if code != kafka.NoError {
			done(code)
			return nil
		}
		if t.busy() {
			return t
		}
		next := t.stored
		next.state, next.partitions = ongoing, union(t.partitions, tps)
		if t.state != ongoing {
			next.started, t.inherited = c.millis(now), false
			c.broker.Begun(t.producerID)
		} else if len(next.partitions) == len(t.partitions) {
			done(kafka.NoError)
			return nil
		}
		c.write(now, t, next, func(_ time.Time, code kafka.ErrorCode) { done(code) })
		return nil
	}, done)
}
