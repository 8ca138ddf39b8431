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

	// These are of the log that has the batch. After a crash, the high watermark can be five seconds old.
	LogStart, HighWatermark int64
}

// SameHistory reports whether two logs agree up to offset, given the batch that each has there. A leader writes
// each offset once in its epoch, so the epochs decide, as they do when a follower truncates. Without epochs the
// batches must be equal.
func (b Batch) SameHistory(other Batch) bool {
	if b.LeaderEpoch < 0 || other.LeaderEpoch < 0 {
		return b.Offset == other.Offset && b.LeaderEpoch == other.LeaderEpoch && b.checksum == other.checksum
	}
	return b.LeaderEpoch == other.LeaderEpoch
}

// ErrBeforeLogStart means that retention or DeleteRecords has removed the offset.
var ErrBeforeLogStart = errors.New("the offset is before the start of the log")

// ReadLogs returns a reader that asks the brokers of tp, which need not lead it.
func ReadLogs(ctx context.Context, tp kafka.TopicPartition, broker func(kafka.BrokerID) kmsg.Requestor) LogReader {
	return fetcher{ctx, tp, broker}
}

type fetcher struct {
	ctx    context.Context
	tp     kafka.TopicPartition
	broker func(kafka.BrokerID) kmsg.Requestor
}

func (f fetcher) BatchAt(id kafka.BrokerID, offset int64) (Batch, error) {
	p, _, err := f.fetch(id, offset, kafka.NoEpoch)
	if err != nil {
		return Batch{}, err
	}
	b, err := firstBatch(p.RecordBatches)
	b.LogStart, b.HighWatermark = p.LogStartOffset, p.HighWatermark
	return b, err
}

func (f fetcher) HadEpochAt(id kafka.BrokerID, offset int64, epoch int32) (bool, error) {
	p, version, err := f.fetch(id, offset+1, epoch)
	if err != nil {
		return false, err
	}
	if version < lastFetchByName {
		return false, errors.New("that takes Kafka 2.7 or later")
	}
	return p.DivergingEpoch.EndOffset < 0, nil
}

// fetch asks for one batch, as a follower would whose log ends before offset, in lastEpoch. It also returns the version of the answer.
func (f fetcher) fetch(id kafka.BrokerID, offset int64, lastEpoch int32) (none kmsg.FetchResponseTopicPartition, version int16, _ error) {
	row := kmsg.NewFetchRequestTopicPartition()
	row.Partition, row.FetchOffset, row.LastFetchedEpoch = f.tp.Partition, offset, lastEpoch
	row.PartitionMaxBytes = 1 // a broker returns at least one batch
	req := kmsg.NewPtrFetchRequest()
	// With the id of a future replica, a follower too answers, and beyond its high watermark.
	req.ReplicaID, req.MaxBytes = -3, 1
	req.Topics = []kmsg.FetchRequestTopic{{Topic: f.tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{row}}}
	answer, err := f.broker(id).Request(f.ctx, fetchByName{req})
	if err != nil {
		return none, 0, err
	}
	resp, ok := answer.(*kmsg.FetchResponse)
	if !ok || len(resp.Topics) != 1 || len(resp.Topics[0].Partitions) != 1 {
		return none, 0, errors.New("the answer to Fetch lacks the partition")
	}
	switch p := resp.Topics[0].Partitions[0]; kafka.ErrorCode(p.ErrorCode) {
	case kafka.NoError:
		return p, resp.Version, nil
	case kafka.OffsetOutOfRange:
		return none, 0, ErrBeforeLogStart
	case kafka.TopicAuthorizationFailed:
		return none, 0, fmt.Errorf("%w; the user needs an ACL that allows Read on the topic", kafka.TopicAuthorizationFailed)
	default:
		return none, 0, kafka.ErrorCode(p.ErrorCode)
	}
}

// lastFetchByName is the last version of Fetch that needs no topic id, and the first that has the last fetched epoch.
const lastFetchByName = 12

type fetchByName struct{ *kmsg.FetchRequest }

func (fetchByName) MaxVersion() int16 { return lastFetchByName }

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
