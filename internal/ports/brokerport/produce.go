package brokerport

import (
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/access"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// producedRow is one partition of a Produce with its result.
type producedRow struct {
	topic, at int // indexes into the response
	partition kafka.TopicPartition
	result    brokers.ProduceResult
	asked     bool             // the Node answers it
	refused   *commitlog.Error // what is wrong with its records, or nil
	reason    string           // the error message
}

// produce runs the stateless checks of spec/broker.md §7.6 and leaves the rest to the Node.
func (l *Listener) produce(r *wire.Request, req *kmsg.ProduceRequest) {
	ask := &brokers.ProduceRequest{Acks: req.Acks, Timeout: time.Duration(max(req.TimeoutMillis, 0)) * time.Millisecond,
		TransactionalID: req.TransactionID, KnowsAbortable: req.Version >= 11, ClientID: r.ClientID}
	rows := l.producedRows(req, r.ClientID, ask)
	if faults := r.Faults; faults != nil {
		for i := range ask.Rows {
			row := &ask.Rows[i]
			row.Withheld, row.Last = faults.Withholds(ask.Rows[i].Partition), faults.Kills()
		}
	}
	answer := func(results []brokers.ProduceResult) {
		if req.Acks == brokers.AcksNone {
			if refusedAny(rows, results) {
				r.Hangup() // the client refreshes its metadata when it reconnects
			} else {
				r.Done()
			}
			return
		}
		replyLater(r, func() kmsg.Response {
			settle(rows, results)
			l.explainProduce(r.ClientID, rows)
			return l.producedAnswer(req, rows)
		})
	}
	if len(ask.Rows) == 0 {
		answer(nil)
		return
	}
	l.node.Produce(ask, answer)
}

// producedRows validates the rows and adds the valid ones to ask. A duplicate partition is
// refused, because one result would stand for both.
func (l *Listener) producedRows(req *kmsg.ProduceRequest, clientID string, ask *brokers.ProduceRequest) []producedRow {
	var rows []producedRow
	seen := map[kafka.TopicPartition]bool{}
	now, nameless := time.Now(), req.TransactionID == nil && access.HasTransactionalBatch(req)
	for i := range req.Topics {
		t := &req.Topics[i]
		for j := range t.Partitions {
			row := producedRow{topic: i, at: j, partition: kafka.TopicPartition{Topic: t.Topic, Partition: t.Partitions[j].Partition}}
			records := t.Partitions[j].Records
			switch {
			case nameless:
				row.refuse(apierror.TransactionalIDAuthorizationFailed, "transactional records need a transactional id")
			case ask.Acks != brokers.AcksNone && ask.Acks != brokers.AcksLeader && ask.Acks != brokers.AcksAll:
				row.refuse(kafka.InvalidRequiredAcks, "acks must be 0, 1 or -1")
			case seen[row.partition]:
				row.refuse(kafka.InvalidRequest, "the partition is in the request twice")
			case l.partitionOf(row.partition) == nil:
				row.refuse(kafka.UnknownTopicOrPartition, "")
			case internalTopic(t.Topic) && clientID != adminClientID:
				row.refuse(kafka.InvalidTopicException, "clients may not write to the internal topic "+t.Topic)
			default:
				records = l.checkRecords(&row, records, req.Version, now)
			}
			seen[row.partition] = true
			if row.asked = row.result.Error == kafka.NoError || leaderRefuses(row.result.Error, t.Partitions[j].Records); row.asked {
				ask.Rows = append(ask.Rows, brokers.ProduceRow{Partition: row.partition, Records: records, Refused: row.result.Error})
			}
			rows = append(rows, row)
		}
	}
	return rows
}

// adminClientID is the one client that may write to internal topics.
const adminClientID = "__admin_client"

func internalTopic(name string) bool {
	return name == kafka.OffsetsTopic || name == kafka.TransactionTopic
}

// leaderRefuses reports whether Kafka finds a fault only in the leader's log, and so
// answers with the log start offset: one whole batch whose contents are invalid.
func leaderRefuses(code kafka.ErrorCode, records []byte) bool {
	if code != kafka.InvalidRecord && code != kafka.InvalidTimestamp {
		return false
	}
	_, rest, err := commitlog.Next(records)
	return err == nil && len(rest) == 0
}

func (row *producedRow) refuse(code kafka.ErrorCode, reason string) {
	row.result = brokers.ProduceResult{Partition: row.partition, Error: code, BaseOffset: -1, AppendTime: -1, LogStartOffset: -1}
	row.reason = reason
}

// checkRecords returns the batch to append. Message sets of old producers are converted.
func (l *Listener) checkRecords(row *producedRow, records []byte, version int16, now time.Time) []byte {
	config := l.node.TopicConfig(row.partition.Topic)
	o := config.Check(now)
	o.NoZstd = version < 7
	var batch []byte
	err := l.unpacking.check(records, o.MaxDecompressed, func(most int) (err error) {
		o.MaxDecompressed = most
		batch, err = batchOf(records, version, config.Compression, o)
		return err
	})
	if err == nil {
		err = l.checkCodec(batch)
	}
	if err == nil {
		return batch
	}
	code := commitlog.Code(err)
	if code == kafka.InvalidRecord && l.node.Options().Release.Less(kafka.V2_4IV0) { // 2.4 introduced that code
		code = kafka.CorruptMessage
	}
	row.refuse(code, err.Error())
	var why *commitlog.Error
	if errors.As(err, &why) {
		row.refused, row.reason = why, why.Reason
	}
	return nil
}

// checkCodec refuses to store zstd while followers fetch with a version that cannot carry it.
func (l *Listener) checkCodec(batch commitlog.Batch) error {
	if batch.Compression() == commitlog.Zstd && l.node.Options().Version.Less(kafka.V2_1IV0) {
		return &commitlog.Error{Code: kafka.UnsupportedCompressionType, Record: -1, Reason: "zstd needs inter.broker.protocol.version 2.1 or later"}
	}
	return nil
}

// batchOf returns records as one batch, compressed as the topic requires.
func batchOf(records []byte, version int16, compression commitlog.Codec, o commitlog.CheckOptions) (batch []byte, err error) {
	if version < 3 && commitlog.OldFormat(records) {
		if records, err = commitlog.Upconvert(records, o); err != nil {
			return nil, err
		}
	}
	found, err := commitlog.Check(records, o)
	if err != nil || compression == commitlog.AsProduced || compression == found.Codec {
		return records, err
	}
	if records, err = commitlog.Batch(records).Repack(compression, o.MaxDecompressed); err != nil {
		return nil, err
	}
	if o.MaxMessageBytes > 0 && len(records) > o.MaxMessageBytes {
		return nil, &commitlog.Error{Code: kafka.MessageTooLarge, Record: -1, Reason: fmt.Sprintf("a batch of %d bytes, after applying compression.type; max.message.bytes is %d",
			len(records), o.MaxMessageBytes)}
	}
	return records, nil
}

// settle puts the Node's results into their rows.
func settle(rows []producedRow, results []brokers.ProduceResult) {
	if len(results) == 0 {
		return
	}
	at := make(map[kafka.TopicPartition]brokers.ProduceResult, len(results))
	for _, r := range results {
		at[r.Partition] = r
	}
	for i := range rows {
		if !rows[i].asked {
			continue
		}
		result, ok := at[rows[i].partition]
		if !ok {
			rows[i].refuse(kafka.UnknownServerError, "")
			continue
		}
		if result.Error != rows[i].result.Error {
			rows[i].refused, rows[i].reason = nil, result.Reason
		}
		rows[i].result = result
	}
}

func refusedAny(rows []producedRow, results []brokers.ProduceResult) bool {
	settle(rows, results)
	for i := range rows {
		if rows[i].result.Error != kafka.NoError {
			return true
		}
	}
	return false
}

func (l *Listener) producedAnswer(req *kmsg.ProduceRequest, rows []producedRow) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.ProduceResponse)
	hints := leaderHints{l: l}
	for i := range req.Topics {
		t := kmsg.NewProduceResponseTopic()
		t.Topic = req.Topics[i].Topic
		t.Partitions = make([]kmsg.ProduceResponseTopicPartition, 0, len(req.Topics[i].Partitions))
		resp.Topics = append(resp.Topics, t)
	}
	for i := range rows {
		row := &rows[i]
		out := kmsg.NewProduceResponseTopicPartition()
		out.Partition, out.ErrorCode = row.partition.Partition, int16(row.result.Error)
		out.BaseOffset, out.LogAppendTime, out.LogStartOffset = row.result.BaseOffset, row.result.AppendTime, row.result.LogStartOffset
		if row.result.Error != kafka.NoError {
			if row.reason != "" {
				out.ErrorMessage = &row.reason
			}
			for e := row.refused; e != nil && e.Record >= 0; e = e.Next {
				bad := kmsg.NewProduceResponseTopicPartitionErrorRecord()
				bad.RelativeOffset, bad.ErrorMessage = int32(e.Record), &e.Reason
				out.ErrorRecords = append(out.ErrorRecords, bad)
			}
			if row.result.Error == kafka.NotLeaderOrFollower && req.Version >= 10 {
				leader, epoch := hints.of(row.partition)
				out.CurrentLeader.LeaderID, out.CurrentLeader.LeaderEpoch = leader, epoch
			}
		}
		resp.Topics[row.topic].Partitions = append(resp.Topics[row.topic].Partitions, out)
	}
	for _, b := range hints.brokers {
		node := kmsg.NewProduceResponseBroker()
		node.NodeID, node.Host, node.Port, node.Rack = b.id, b.host, b.port, b.rack
		resp.Brokers = append(resp.Brokers, node)
	}
	return resp
}
