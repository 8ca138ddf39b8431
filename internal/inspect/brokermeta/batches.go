package brokermeta

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Batch identifies a record batch in a replica's log.
type Batch struct {
	Offset      int64 // of its first record
	LeaderEpoch int32 // -1 in the formats before Kafka 0.11
	checksum    uint32
}

// SameHistory reports whether two logs agree up to offset, given the batch that each has there. A leader writes
// each offset once in its epoch, so the epochs decide, as they do when a follower truncates. Without epochs the
// batches must be equal.
func (b Batch) SameHistory(other Batch) bool {
	if b.LeaderEpoch < 0 || other.LeaderEpoch < 0 {
		return b == other
	}
	return b.LeaderEpoch == other.LeaderEpoch
}

// ErrBeforeLogStart means that retention or DeleteRecords has removed the offset.
var ErrBeforeLogStart = errors.New("the offset is before the start of the log")

// BatchAt asks a broker for the batch that holds offset, which must be below the end of its log. If compaction
// has removed that batch, it returns the next one. The broker need not lead tp.
func BatchAt(ctx context.Context, broker kmsg.Requestor, tp kafka.TopicPartition, offset int64) (Batch, error) {
	row := kmsg.NewFetchRequestTopicPartition()
	row.Partition, row.FetchOffset, row.PartitionMaxBytes = tp.Partition, offset, 1 // a broker returns at least one batch
	req := kmsg.NewPtrFetchRequest()
	// With the id of a future replica, a follower too answers, and beyond its high watermark.
	req.ReplicaID, req.MaxBytes = -3, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{row}}}
	answer, err := broker.Request(ctx, fetchByName{req})
	if err != nil {
		return Batch{}, err
	}
	resp, ok := answer.(*kmsg.FetchResponse)
	if !ok || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return Batch{}, errors.New("the answer to Fetch lacks the partition")
	}
	switch p := resp.Topics[0].Partitions[0]; kafka.ErrorCode(p.ErrorCode) {
	case kafka.NoError:
		return firstBatch(p.RecordBatches)
	case kafka.OffsetOutOfRange:
		return Batch{}, ErrBeforeLogStart
	case kafka.TopicAuthorizationFailed:
		return Batch{}, fmt.Errorf("%w; the user needs an ACL that allows Read on the topic", kafka.TopicAuthorizationFailed)
	default:
		return Batch{}, kafka.ErrorCode(p.ErrorCode)
	}
}

// fetchByName keeps a Fetch below the versions that need the topic's id.
type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return 11 }

func firstBatch(data []byte) (Batch, error) {
	const epochAt, magicAt, checksumAt, size = 12, 16, 17, 21
	if len(data) < size {
		return Batch{}, errors.New("the answer to Fetch has no records")
	}
	b := Batch{Offset: int64(binary.BigEndian.Uint64(data)), LeaderEpoch: -1}
	if data[magicAt] < 2 { // these formats have their checksum where the epoch is now
		b.checksum = binary.BigEndian.Uint32(data[epochAt:])
		return b, nil
	}
	b.LeaderEpoch, b.checksum = int32(binary.BigEndian.Uint32(data[epochAt:])), binary.BigEndian.Uint32(data[checksumAt:])
	return b, nil
}
