package commitlog

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"iter"
	"math"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Byte positions of the fields of a v2 batch. The checksum covers only what follows it, so the base
// offset and leader epoch can change without recomputing it.
const (
	posBaseOffset      = 0  // int64
	posLength          = 8  // int32, of what follows it
	posLeaderEpoch     = 12 // int32
	posMagic           = 16 // int8
	posCRC             = 17 // uint32, CRC-32C
	posAttributes      = 21 // int16
	posLastOffsetDelta = 23 // int32
	posBaseTimestamp   = 27 // int64
	posMaxTimestamp    = 35 // int64
	posProducerID      = 43 // int64
	posProducerEpoch   = 51 // int16
	posBaseSequence    = 53 // int32
	posCount           = 57 // int32

	// HeaderSize is the size of a batch without records.
	HeaderSize = 61
	// overhead is the size of the base offset and length, which the length does not count.
	overhead = 12
)

// Bits of a batch's attributes.
const (
	compressionBits  = 0x07
	logAppendTimeBit = 0x08
	transactionalBit = 0x10
	controlBit       = 0x20
	deleteHorizonBit = 0x40
)

// NoProducer is the producer id of a batch without one.
const NoProducer int64 = -1

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Batch is a complete record batch in format v2. Its methods read fields in place and assume a
// valid header, as in the batches that Next, Batches and Read return.
type Batch []byte

func (b Batch) int16(at int) int16 { return int16(binary.BigEndian.Uint16(b[at:])) }
func (b Batch) int32(at int) int32 { return int32(binary.BigEndian.Uint32(b[at:])) }
func (b Batch) int64(at int) int64 { return int64(binary.BigEndian.Uint64(b[at:])) }

// BaseOffset returns the offset of the first record, even if compaction removed it.
func (b Batch) BaseOffset() int64 { return b.int64(posBaseOffset) }

// LastOffset returns the offset of the last record, even if compaction removed it.
func (b Batch) LastOffset() int64 { return b.BaseOffset() + int64(b.int32(posLastOffsetDelta)) }

// Size returns the size of the batch in bytes, including the header.
func (b Batch) Size() int { return overhead + int(b.int32(posLength)) }

// LeaderEpoch returns the epoch of the leader that appended the batch.
func (b Batch) LeaderEpoch() int32 { return b.int32(posLeaderEpoch) }

// Magic returns the format version.
func (b Batch) Magic() int8 { return int8(b[posMagic]) }

// Attributes returns the attribute bits: codec, timestamp type and flags.
func (b Batch) Attributes() int16 { return b.int16(posAttributes) }

// Compression returns the codec of the records.
func (b Batch) Compression() Codec { return Codec(b.Attributes() & compressionBits) }

// LogAppendTime reports whether every record's timestamp is MaxTimestamp, set by the broker.
func (b Batch) LogAppendTime() bool { return b.Attributes()&logAppendTimeBit != 0 }

// Transactional reports whether the batch belongs to a transaction.
func (b Batch) Transactional() bool { return b.Attributes()&transactionalBit != 0 }

// Control reports whether the batch holds a control record, such as a transaction marker.
func (b Batch) Control() bool { return b.Attributes()&controlBit != 0 }

// LastOffsetDelta returns LastOffset minus BaseOffset.
func (b Batch) LastOffsetDelta() int32 { return b.int32(posLastOffsetDelta) }

// BaseTimestamp returns the base of the records' timestamp deltas, in Unix milliseconds.
func (b Batch) BaseTimestamp() int64 { return b.int64(posBaseTimestamp) }

// MaxTimestamp returns the largest timestamp in Unix milliseconds, or -1 if there is none.
func (b Batch) MaxTimestamp() int64 { return b.int64(posMaxTimestamp) }

// ProducerID returns the id of an idempotent producer, or NoProducer.
func (b Batch) ProducerID() int64 { return b.int64(posProducerID) }

// ProducerEpoch returns the epoch of the producer.
func (b Batch) ProducerEpoch() int16 { return b.int16(posProducerEpoch) }

// BaseSequence returns the sequence number of the first record, or -1 if there is none.
func (b Batch) BaseSequence() int32 { return b.int32(posBaseSequence) }

// LastSequence returns the sequence number of the last record, or -1. It wraps to 0 after 2³¹-1.
func (b Batch) LastSequence() int32 {
	if b.BaseSequence() < 0 {
		return -1
	}
	return addSequence(b.BaseSequence(), b.LastOffsetDelta())
}

// Count returns the number of records, which can be 0 after compaction.
func (b Batch) Count() int32 { return b.int32(posCount) }

// deleteHorizon returns the time after which compaction drops the batch's tombstones, if set.
func (b Batch) deleteHorizon() (ms int64, ok bool) {
	return b.BaseTimestamp(), b.Attributes()&deleteHorizonBit != 0
}

// CheckCRC reports whether the checksum is correct.
func (b Batch) CheckCRC() bool {
	return binary.BigEndian.Uint32(b[posCRC:]) == crc32.Checksum(b[posAttributes:], castagnoli)
}

func (b Batch) setCRC() {
	binary.BigEndian.PutUint32(b[posCRC:], crc32.Checksum(b[posAttributes:], castagnoli))
}

func (b Batch) setBaseOffset(o int64) { binary.BigEndian.PutUint64(b[posBaseOffset:], uint64(o)) }

func (b Batch) setLeaderEpoch(e int32) { binary.BigEndian.PutUint32(b[posLeaderEpoch:], uint32(e)) }

func (b Batch) setAttributes(a int16) { binary.BigEndian.PutUint16(b[posAttributes:], uint16(a)) }

func (b Batch) setMaxTimestamp(ms int64) {
	binary.BigEndian.PutUint64(b[posMaxTimestamp:], uint64(ms))
}

// Next splits the first batch off b, without verifying its checksum or records. If b does not start
// with a v2 batch, it returns an *Error: INVALID_RECORD for formats v0 and v1 or an impossible
// record count, otherwise CORRUPT_MESSAGE. If the batch is truncated, the error wraps ErrPartial.
func Next(b []byte) (batch Batch, rest []byte, err error) {
	if len(b) <= posMagic {
		return nil, nil, partial(len(b))
	}
	length := Batch(b).int32(posLength)
	if magic := Batch(b).Magic(); magic != 2 {
		if magic == 0 || magic == 1 {
			return nil, nil, refuse(kafka.InvalidRecord, "records of format v%d: only format v2 is kept, so a client of Kafka 0.11 or later is needed", magic)
		}
		return nil, nil, refuse(kafka.CorruptMessage, "a batch of the unknown format %d", magic)
	}
	if length < HeaderSize-overhead {
		return nil, nil, refuse(kafka.CorruptMessage, "a batch declares %d bytes, its header alone has %d", int64(length)+overhead, HeaderSize)
	}
	size := int64(length) + overhead
	if int64(len(b)) < size {
		return nil, nil, partial(len(b))
	}
	batch = Batch(b[:size:size])
	if err := batch.checkOffsets(); err != nil {
		return nil, nil, err
	}
	return batch, b[size:], nil
}

// checkOffsets checks that the offsets and the record count in the header are consistent.
func (b Batch) checkOffsets() error {
	base, delta, count := b.BaseOffset(), b.LastOffsetDelta(), b.Count()
	if base < 0 || delta < 0 || base > math.MaxInt64-1-int64(delta) {
		return refuse(kafka.CorruptMessage, "a batch with base offset %d and last offset delta %d", base, delta)
	}
	if count < 0 || int64(count) > int64(delta)+1 {
		return refuse(kafka.InvalidRecord, "a batch of %d records for %d offsets", count, int64(delta)+1)
	}
	return nil
}

// Batches returns an iterator over the batches in b. It stops after the first error.
func Batches(b []byte) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		for len(b) > 0 {
			batch, rest, err := Next(b)
			if !yield(batch, err) || err != nil {
				return
			}
			b = rest
		}
	}
}

func partial(n int) error {
	return &Error{Code: kafka.CorruptMessage, Record: -1, Reason: fmt.Sprintf("the last %d bytes are not a whole batch", n), partial: true}
}
