package commitlog

import (
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Options configures a Log, mostly from its topic's configuration. The zero value is ready to use.
type Options struct {
	LogAppendTime        bool          // message.timestamp.type
	SegmentBytes         int64         // segment.bytes; 0 means 1 GiB
	SegmentAge           time.Duration // segment.ms; 0 means no limit
	CompactionLag        time.Duration // min.compaction.lag.ms
	ProducerIDExpiration time.Duration // producer.id.expiration.ms; 0 means one day

	// In memory only.
	Memory *Memory // shared memory limit, or nil; cannot be changed later
	Topic  string  // topic that Memory charges; cannot be changed later

	// On disk only.
	FlushMessages  int64 // flush.messages: sync after this many records; 0 means only in Flush
	LogStartOffset int64 // from log-start-offset-checkpoint
	RecoveryPoint  int64 // from recovery-point-offset-checkpoint: offsets below it are synced
}

// Log is the log of one partition. It is not safe for concurrent use.
type Log struct {
	opts      Options
	disk      *disk // nil in memory
	segments  []*segment
	start     int64
	end       int64
	high      int64
	size      int64
	epochs    epochCache
	producers producers
	txns      transactions
	verifying map[int64]*verification // by producer id
	cleaned   int64                   // offsets below it are compacted
	expiry    int64                   // ms; when the last tombstone or marker that compaction kept may go, or 0
	ended     bool                    // the next append starts a new segment
	now       int64                   // time of the last Append, in ms
	failed    error                   // first failed disk write
}

// AppendInfo is the result of Append. If Duplicate is set, it describes the original append.
type AppendInfo struct {
	BaseOffset   int64
	LastOffset   int64
	MaxTimestamp int64 // ms; with LogAppendTime the time of all records
	Duplicate    bool
}

// New returns an empty in-memory log.
func New(o Options) *Log { return &Log{opts: o} }

// SetOptions replaces the options, except for Memory and Topic.
func (l *Log) SetOptions(o Options) {
	o.Memory, o.Topic = l.opts.Memory, l.opts.Topic
	l.opts = o
}

// LogStartOffset returns the first offset that still exists.
func (l *Log) LogStartOffset() int64 { return l.start }

// LogEndOffset returns the offset that the next record gets.
func (l *Log) LogEndOffset() int64 { return l.end }

// HighWatermark returns the offset below which records are committed.
func (l *Log) HighWatermark() int64 { return l.high }

// Size returns the total size of the batches in bytes, as DescribeLogDirs reports it.
func (l *Log) Size() int64 { return l.size }

// RaiseHighWatermark moves the high watermark up to x, but not past the log's
// end, as a leader does, and reports whether it moved (spec/broker.md §7.4).
func (l *Log) RaiseHighWatermark(x int64) bool {
	if x = min(x, l.end); x <= l.high {
		return false
	}
	l.high = x
	l.txns.commit(x)
	return true
}

// SetHighWatermark sets the high watermark to x, clamped to the log's range, and returns the new
// value. Followers and checkpoints may also lower it (spec/broker.md §7.1, §7.5).
func (l *Log) SetHighWatermark(x int64) int64 {
	before := l.high
	l.high = max(l.start, min(x, l.end))
	if l.high > before {
		l.txns.commit(l.high)
	}
	return l.high
}

// Append appends batches as the leader, all or none. They must have passed Check or come from
// Encode. It writes the offsets, the epoch and, for LogAppendTime, the timestamp into batches
// before copying them. It returns an *Error for OUT_OF_ORDER_SEQUENCE_NUMBER,
// INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE and malformed batches.
func (l *Log) Append(batches []byte, leaderEpoch int32, now time.Time) (AppendInfo, error) {
	return l.appendFrom(fromClient, batches, leaderEpoch, now)
}

// AppendAsCoordinator is like Append for the batches that brokers write themselves: markers and the
// offsets of a transaction. Their sequence numbers mean nothing. A marker from a former coordinator
// is an *Error with TRANSACTION_COORDINATOR_FENCED.
func (l *Log) AppendAsCoordinator(batches []byte, leaderEpoch int32, now time.Time) (AppendInfo, error) {
	return l.appendFrom(fromCoordinator, batches, leaderEpoch, now)
}

// IsDuplicate reports whether Append would answer the batches as a duplicate, without storing them.
func (l *Log) IsDuplicate(batches []byte) bool {
	dup, _ := l.admit(batches, fromClient)
	return dup != nil
}

func (l *Log) appendFrom(from origin, batches []byte, leaderEpoch int32, now time.Time) (AppendInfo, error) {
	if l.failed != nil {
		return AppendInfo{}, l.failed
	}
	if len(batches) == 0 {
		return AppendInfo{}, refuse(kafka.InvalidRecord, "there is no record batch")
	}
	dup, err := l.admit(batches, from)
	if err != nil {
		return AppendInfo{}, err
	}
	if dup != nil {
		return AppendInfo{BaseOffset: dup.lastOffset - int64(dup.delta), LastOffset: dup.lastOffset, MaxTimestamp: dup.timestamp, Duplicate: true}, nil
	}
	l.now = now.UnixMilli()
	info := AppendInfo{BaseOffset: l.end, MaxTimestamp: -1}
	next := l.end
	for rest := batches; len(rest) > 0; {
		var b Batch
		b, rest, _ = Next(rest) // admit has validated them
		if int64(b.LastOffsetDelta()) >= math.MaxInt64-next {
			return AppendInfo{}, refuse(kafka.InvalidRecord, "the log's offsets are used up")
		}
		b.setBaseOffset(next)
		b.setLeaderEpoch(leaderEpoch)
		if l.opts.LogAppendTime {
			b.setAttributes(b.Attributes() | logAppendTimeBit)
			b.setMaxTimestamp(now.UnixMilli())
			b.setCRC()
		}
		info.MaxTimestamp = max(info.MaxTimestamp, b.MaxTimestamp())
		next = b.LastOffset() + 1
	}
	info.LastOffset = next - 1
	return info, l.add(batches)
}

// AppendAsFollower appends batches that passed CheckReplicated, keeping their offsets and epochs.
// Gaps are allowed, because compaction leaves them. A batch below the end offset is an
// *UnexpectedOffset, unless the log is empty and starts within that batch: then the log restarts at
// the batch's base offset.
func (l *Log) AppendAsFollower(batches []byte) error {
	if l.failed != nil {
		return l.failed
	}
	first, last, err := ascending(batches)
	if err != nil || first < 0 {
		return err
	}
	if first < l.end {
		if l.start != l.end || last < l.start {
			return &UnexpectedOffset{first, l.end}
		}
		if err := l.TruncateFullyAndStartAt(first); err != nil {
			return err
		}
	}
	return l.add(batches)
}

// ascending checks that offsets increase. It returns the first batch's offset range, or -1, -1.
func ascending(batches []byte) (first, last int64, err error) {
	first, last = -1, -1
	next := int64(0)
	for rest := batches; len(rest) > 0; {
		var b Batch
		if b, rest, err = Next(rest); err != nil {
			return 0, 0, err
		}
		if b.BaseOffset() < next {
			return 0, 0, refuse(kafka.CorruptMessage, "a batch at offset %d after one that ends at %d", b.BaseOffset(), next-1)
		}
		if next = b.LastOffset() + 1; first < 0 {
			first, last = b.BaseOffset(), b.LastOffset()
		}
	}
	return first, last, nil
}

// add writes batches whose offsets are final and updates the log's state.
func (l *Log) add(batches []byte) error {
	if err := l.settleEpochs(); err != nil {
		return err
	}
	s, err := l.active(batches)
	if err != nil {
		return err
	}
	pos := s.size
	if err := s.write(batches); err != nil {
		return l.failOpen(err)
	}
	epochsChanged := false
	for b := range Batches(batches) {
		s.note(b, pos)
		pos += int64(len(b))
		epochsChanged = l.noteBatch(b) || epochsChanged
	}
	l.size += int64(len(batches))
	return l.written(epochsChanged)
}

// noteBatch updates the log's state for an appended batch and reports whether its epoch is new.
func (l *Log) noteBatch(b Batch) bool {
	l.end = b.LastOffset() + 1
	l.producers.note(b)
	if b.Transactional() {
		l.txns.note(b)
		delete(l.verifying, b.ProducerID())
	}
	return l.epochs.assign(b.LeaderEpoch(), b.BaseOffset())
}

// active returns the segment to append the batches to, starting a new one if needed.
func (l *Log) active(batches []byte) (*segment, error) {
	var s *segment
	if n := len(l.segments); n > 0 {
		s = l.segments[n-1]
	}
	same := s != nil && !l.shouldRoll(s, batches)
	if same && (l.disk != nil || s.room(len(batches))) {
		return s, nil
	}
	l.ended = false
	if l.disk != nil {
		return l.rollAtEnd()
	}
	c := newSegment("", l.end)
	c.created = l.now
	if same {
		c.run, c.earlier, c.firstTime, c.created = s.run, s.earlier+s.size, s.firstTime, s.created
	}
	c.mem = make([]byte, 0, chunkFor(s, len(batches), l.chunkLimit()))
	l.segments = append(l.segments, c)
	l.opts.Memory.take(l, c)
	return c, nil
}

func (l *Log) segmentBytes() int64 {
	if l.opts.SegmentBytes <= 0 {
		return 1 << 30
	}
	return l.opts.SegmentBytes
}

// chunkLimit returns the maximum chunk size. It is a small fraction of the memory limit, because
// chunks are freed whole.
func (l *Log) chunkLimit() int {
	limit := min(l.segmentBytes(), chunkSize)
	if m := l.opts.Memory; m != nil && m.limit >= 0 {
		limit = min(limit, max(m.limit/16, firstChunk))
	}
	return int(limit)
}

// shouldRoll reports whether the batches need a new segment because of segment.bytes or segment.ms.
// As in Kafka, age is measured by record timestamps.
func (l *Log) shouldRoll(s *segment, batches []byte) bool {
	size := s.earlier + s.size
	switch {
	case Batch(batches).BaseOffset()-s.run >= math.MaxInt32:
		return true
	case size == 0:
		return false
	case l.ended, size+int64(len(batches)) > l.segmentBytes():
		return true
	case l.opts.SegmentAge <= 0:
		return false
	case s.firstTime < 0:
		return s.created > 0 && l.now-s.created > l.opts.SegmentAge.Milliseconds()
	}
	newest := int64(-1)
	for b := range Batches(batches) {
		newest = max(newest, b.MaxTimestamp())
	}
	return newest-s.firstTime > l.opts.SegmentAge.Milliseconds()
}

// runAt returns the segments from index i to the end of its run.
func (l *Log) runAt(i int) []*segment {
	n := i + 1
	for n < len(l.segments) && l.segments[n].run == l.segments[i].run {
		n++
	}
	return l.segments[i:n]
}

// chunkFor returns the capacity of a new chunk for an append of n bytes. A log's first chunk just fits,
// and later ones double up to limit. For a large n it is a multiple of n, so that little stays unused.
func chunkFor(before *segment, n, limit int) int {
	size := firstChunk
	if before != nil {
		size = max(size, 2*len(before.mem))
	}
	size = min(size, limit)
	if n > limit/8 {
		size -= size % n
	}
	return max(n, size)
}

// AssignEpoch records the start offset of a leader epoch, as a new leader does
// (spec/broker.md §10.2). It fails only if the checkpoint cannot be written.
func (l *Log) AssignEpoch(epoch int32, start int64) error {
	if l.epochs.assign(epoch, start) {
		return l.saveEpochs()
	}
	return nil
}

// EndOffset returns the largest epoch not above the given one and its end offset, or -1, -1 if that
// is undefined (spec/broker.md §10.3).
func (l *Log) EndOffset(epoch int32) (int32, int64) { return l.epochs.endOffset(epoch, l.end) }

// LatestEpoch returns the latest leader epoch, or -1 if there is none.
func (l *Log) LatestEpoch() int32 { return l.epochs.latest() }

// EpochAt returns the leader epoch of the record at offset, or -1 if it is unknown.
func (l *Log) EpochAt(offset int64) int32 { return l.epochs.at(offset) }

// Epochs returns a copy of the leader epochs and their first offsets.
func (l *Log) Epochs() []EpochEntry { return slices.Clone(l.epochs) }
