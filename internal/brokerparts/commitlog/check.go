package commitlog

import (
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// CheckOptions configures which batches Check accepts.
type CheckOptions struct {
	MaxMessageBytes int  // max.message.bytes, per batch; 0 means no limit
	MaxDecompressed int  // limit on the decompressed size; 0 means DefaultMaxDecompressed
	Compacted       bool // every record needs a key
	LogAppendTime   bool // the log sets the timestamps, so the producer's are not checked
	NoZstd          bool // the request is older than zstd (Produce before v7)

	Now             time.Time     // required with either limit below
	TimestampBefore time.Duration // message.timestamp.before.max.ms, relative to Now; 0 means no limit
	TimestampAfter  time.Duration // message.timestamp.after.max.ms, relative to Now; 0 means no limit

	Transactional bool // accept transactional batches
}

// Checked summarizes a batch that passed Check.
type Checked struct {
	Records      int
	MaxTimestamp int64 // ms
	Codec        Codec
}

// decompressBuffers pools the buffers that Check decompresses into.
var decompressBuffers = sync.Pool{New: func() any { return new([]byte) }}

// maxPooledBuffer is the capacity above which a buffer is not pooled.
const maxPooledBuffer = 1 << 20

// Check validates what a producer sent for one partition: exactly one complete v2 batch with a
// correct checksum and well-formed records. It needs no log and is safe for concurrent use. Like
// Kafka, it corrects a wrong maximum timestamp in place. It fails with an *Error:
//
//   - INVALID_RECORD: format v0 or v1; not exactly one batch; a base offset other than 0; records
//     that contradict the header; a missing key in a compacted topic; a control batch
//   - CORRUPT_MESSAGE: a wrong length or checksum, or data that cannot be decompressed
//   - MESSAGE_TOO_LARGE: MaxMessageBytes or MaxDecompressed is exceeded
//   - INVALID_TIMESTAMP: a timestamp out of range or of type LogAppendTime
//   - UNSUPPORTED_COMPRESSION_TYPE, INVALID_TXN_STATE
func Check(batches []byte, o CheckOptions) (Checked, error) {
	if len(batches) == 0 {
		return Checked{}, refuse(kafka.InvalidRecord, "there is no record batch")
	}
	b, rest, err := Next(batches)
	if err != nil {
		return Checked{}, err
	}
	if len(rest) > 0 {
		return Checked{}, refuse(kafka.InvalidRecord, "%d bytes after the first record batch: a producer sends one for a partition", len(rest))
	}
	if err := checkHeader(b, o); err != nil {
		return Checked{}, err
	}
	return checkRecords(b, o)
}

func checkHeader(b Batch, o CheckOptions) error {
	switch {
	case b.BaseOffset() != 0:
		return refuse(kafka.InvalidRecord, "base offset %d: a producer writes 0", b.BaseOffset())
	case o.MaxMessageBytes > 0 && len(b) > o.MaxMessageBytes:
		return refuse(kafka.MessageTooLarge, "a batch of %d bytes, max.message.bytes is %d", len(b), o.MaxMessageBytes)
	case !b.CheckCRC():
		return refuse(kafka.CorruptMessage, "the checksum does not match")
	case b.Count() == 0 || int64(b.Count()) != int64(b.LastOffsetDelta())+1:
		return refuse(kafka.InvalidRecord, "%d records for %d offsets", b.Count(), int64(b.LastOffsetDelta())+1)
	case b.Control():
		return refuse(kafka.InvalidRecord, "a control batch: clients do not write those")
	case b.Transactional() && !o.Transactional:
		return refuse(kafka.InvalidTxnState, "a batch of a transaction, which this broker does not offer")
	case b.ProducerID() >= 0 && (b.BaseSequence() < 0 || b.ProducerEpoch() < 0):
		return refuse(kafka.InvalidRecord, "sequence %d, epoch %d of producer id %d", b.BaseSequence(), b.ProducerEpoch(), b.ProducerID())
	case b.Transactional() && b.ProducerID() < 0:
		return refuse(kafka.InvalidRecord, "a batch of a transaction without a producer id")
	case b.Compression() > Zstd || b.Compression() == Zstd && o.NoZstd:
		return refuse(kafka.UnsupportedCompressionType, "compression %s", b.Compression())
	case b.LogAppendTime():
		return refuse(kafka.InvalidTimestamp, "timestamp type LogAppendTime, which only the broker may set")
	case b.Attributes()&deleteHorizonBit != 0:
		return refuse(kafka.InvalidRecord, "a delete horizon, which only the broker may set")
	}
	return nil
}

func checkRecords(b Batch, o CheckOptions) (Checked, error) {
	var buf *[]byte
	var room []byte
	if b.Compression() != Uncompressed {
		buf = decompressBuffers.Get().(*[]byte)
		defer decompressBuffers.Put(buf)
		room = *buf
	}
	body, err := b.body(room, o.MaxDecompressed)
	if err != nil {
		return Checked{}, err
	}
	if buf != nil && cap(body) <= maxPooledBuffer {
		*buf = body
	}
	oldest, newest := o.timeBounds()
	largest := int64(-1)
	var bad recordErrors
	err = eachRecord(body, int(b.Count()), func(r *raw) error {
		at := b.BaseTimestamp() + r.timestampDelta
		largest = max(largest, at)
		switch {
		case int(r.offsetDelta) != r.index:
			bad.add(kafka.InvalidRecord, r.index, "unexpected offset delta %d", r.offsetDelta)
		case o.Compacted && r.key == nil:
			bad.add(kafka.InvalidRecord, r.index, "a compacted topic accepts no record without a key")
		case at != -1 && (at < oldest || at > newest):
			bad.add(kafka.InvalidTimestamp, r.index, "its timestamp %d is outside %d to %d", at, oldest, newest)
		}
		return nil
	})
	if err != nil {
		return Checked{}, err
	}
	if bad.first != nil {
		return Checked{}, bad.first
	}
	if b.MaxTimestamp() != largest {
		b.setMaxTimestamp(largest)
		b.setCRC()
	}
	return Checked{Records: int(b.Count()), MaxTimestamp: largest, Codec: b.Compression()}, nil
}

// timeBounds returns the range of accepted timestamps. It does not apply to records without a
// timestamp (-1), which producers before 0.10 send.
func (o CheckOptions) timeBounds() (oldest, newest int64) {
	oldest, newest = -1<<63, 1<<63-1
	if o.LogAppendTime {
		return oldest, newest
	}
	if o.TimestampBefore > 0 {
		oldest = o.Now.Add(-o.TimestampBefore).UnixMilli()
	}
	if o.TimestampAfter > 0 {
		newest = o.Now.Add(o.TimestampAfter).UnixMilli()
	}
	return oldest, newest
}

// CheckReplicated validates batches fetched from a leader: format v2, lengths, checksums and
// increasing offsets. It returns them without a truncated last batch, which Kafka's leaders may
// send. It is safe for concurrent use.
func CheckReplicated(batches []byte) (whole []byte, err error) {
	next := int64(0)
	for rest := batches; len(rest) > 0; {
		b, after, err := Next(rest)
		if isPartial(err) {
			return batches[:len(batches)-len(rest)], nil
		}
		if err != nil {
			return nil, err
		}
		if !b.CheckCRC() {
			return nil, refuse(kafka.CorruptMessage, "the checksum of the batch at offset %d does not match", b.BaseOffset())
		}
		if b.BaseOffset() < next {
			return nil, refuse(kafka.CorruptMessage, "a batch at offset %d after one that ends at %d", b.BaseOffset(), next-1)
		}
		next, rest = b.LastOffset()+1, after
	}
	return batches, nil
}
