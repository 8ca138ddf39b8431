package commitlog

import (
	"sort"

	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
)

// Read returns up to maxBytes of complete batches, starting with the one that contains offset. Only
// batches that end below limit are included: consumers pass the high watermark, followers the end
// offset. With minOne, the first batch is returned even if it exceeds maxBytes. The result is empty
// at or above limit. An offset outside the log is an *OffsetOutOfRange.
//
// Each slice holds one or more batches. The slices must not be modified, and stay valid on any
// goroutine. Each keeps its chunk alive: up to 256 KiB, or one larger append.
func (l *Log) Read(offset int64, maxBytes int, limit int64, minOne bool) ([][]byte, error) {
	return l.ReadLent(nil, offset, maxBytes, limit, minOne)
}

// ReadLent is like Read, but reads files into buffers of lent. The slices are valid until that is
// returned.
func (l *Log) ReadLent(lent *bufpool.Loan, offset int64, maxBytes int, limit int64, minOne bool) ([][]byte, error) {
	return l.read(lent, offset, maxBytes, limit, minOne, len(l.segments))
}

// ReadSegment is like ReadLent, but stops at the end of a segment, as Kafka's answer to a Fetch does.
func (l *Log) ReadSegment(lent *bufpool.Loan, offset int64, maxBytes int, limit int64, minOne bool) ([][]byte, error) {
	return l.read(lent, offset, maxBytes, limit, minOne, l.runAfter(offset))
}

// InOlderSegment reports whether ReadSegment at offset reads a segment before the one that has limit.
func (l *Log) InOlderSegment(offset, limit int64) bool {
	i := l.runAfter(offset)
	return i < len(l.segments) && l.segments[i].base <= limit
}

// runAfter returns the index of the run after the first one that has a batch at offset or above.
func (l *Log) runAfter(offset int64) int {
	i := l.segmentOf(offset)
	for i < len(l.segments) && l.segments[i].size == 0 { // compaction leaves empty files
		i++
	}
	if i == len(l.segments) {
		return i
	}
	rest := l.segments[i:] // searched, since a run may have thousands of chunks
	return i + sort.Search(len(rest), func(n int) bool { return rest[n].run != rest[0].run })
}

// read implements Read for the segments below the index end.
func (l *Log) read(lent *bufpool.Loan, offset int64, maxBytes int, limit int64, minOne bool, end int) ([][]byte, error) {
	if offset < l.start || offset > l.end {
		return nil, &OffsetOutOfRange{offset, l.start, l.end}
	}
	var out [][]byte
	left := int64(maxBytes)
	for i := l.segmentOf(offset); i < end; i++ {
		s, mark := l.segments[i], lent.Mark()
		b, done, err := s.take(lent, offset, left, limit, minOne && len(out) == 0)
		if err != nil {
			return out, err
		}
		if len(b) > 0 {
			out = append(out, b)
			left -= int64(len(b))
		} else { // or a fetch would hold a buffer for each partition whose next batch does not fit
			lent.ReturnSince(mark)
		}
		if done {
			break
		}
	}
	return out, nil
}

// segmentOf returns the index of the first segment that has a batch at offset or above.
func (l *Log) segmentOf(offset int64) int {
	return sort.Search(len(l.segments), func(i int) bool { return l.segments[i].next > offset })
}

// take implements Read for one segment. If done is set, Read must not go on to the next segment.
func (s *segment) take(lent *bufpool.Loan, offset, maxBytes, limit int64, minOne bool) (b []byte, done bool, err error) {
	pos := s.before(offset)
	n := s.size - pos
	if s.path != "" {
		n = min(n, max(maxBytes, 0)+indexInterval+HeaderSize)
	}
	if b, err = s.read(lent, pos, n); err != nil {
		return nil, true, err
	}
	from, to := int64(0), int64(0)
	for to+HeaderSize <= n {
		h := Batch(b[to:])
		size := int64(h.Size())
		if size < HeaderSize {
			return nil, true, &DamageError{s.path, pos + to, "invalid batch length"}
		}
		if h.LastOffset() < offset {
			to += size
			from = to
			continue
		}
		switch {
		case h.LastOffset() >= limit:
			return b[from:to:to], true, nil
		case to == from && minOne && (size > maxBytes || to+size > n):
			b, err = s.whole(lent, b, pos, from, size)
			return b, true, err
		case to-from+size > maxBytes:
			return b[from:to:to], true, nil
		}
		to += size
	}
	return b[from:to:to], false, nil
}

// whole returns the batch at b[from:], where b was read at pos. It reads again if b ends too early.
func (s *segment) whole(lent *bufpool.Loan, b []byte, pos, from, size int64) ([]byte, error) {
	if end := from + size; end <= int64(len(b)) {
		return b[from:end:end], nil
	}
	return s.read(lent, pos+from, size)
}

// RecordTime is the result of a lookup by timestamp.
type RecordTime struct {
	Offset      int64
	Timestamp   int64 // ms
	LeaderEpoch int32
}

// OffsetForTimestamp returns the first record with a timestamp of at least ts milliseconds, or
// false if there is none. It also searches inside compressed batches.
func (l *Log) OffsetForTimestamp(ts int64) (RecordTime, bool, error) {
	for _, s := range l.segments {
		if s.maxTimestamp < ts || s.next <= l.start {
			continue
		}
		found, ok, err := s.find(s.beforeTime(ts), l.start, func(t int64) bool { return t >= ts })
		if ok || err != nil {
			return found, ok, err
		}
	}
	return RecordTime{}, false, nil
}

// MaxTimestamp returns the first record with the largest timestamp, or false if none has one.
func (l *Log) MaxTimestamp() (RecordTime, bool, error) {
	var in *segment
	at, largest := int64(0), int64(-1)
	for _, s := range l.segments {
		if s.next <= l.start {
			continue
		}
		t, o, err := s.largest(l.start)
		if err != nil {
			return RecordTime{}, false, err
		}
		if t > largest {
			in, at, largest = s, o, t
		}
	}
	if in == nil {
		return RecordTime{}, false, nil
	}
	return in.find(in.before(at), l.start, func(t int64) bool { return t >= largest })
}

// largest returns the largest timestamp at or above offset start, and the base offset of the first
// batch that has it. The timestamp is -1 if there is none.
func (s *segment) largest(start int64) (ms, at int64, err error) {
	if s.base >= start {
		return s.maxTimestamp, s.maxAt, nil
	}
	ms = -1
	var unread error
	err = s.walk(s.before(start), true, func(_ int64, b Batch) bool {
		t := b.MaxTimestamp()
		if b.LastOffset() < start {
			return true
		}
		if b.BaseOffset() < start && !b.LogAppendTime() { // the header also covers deleted records
			t = -1
			unread = b.each(func(r *raw) error {
				if b.BaseOffset()+int64(r.offsetDelta) >= start {
					t = max(t, b.timestamp(r))
				}
				return nil
			})
		}
		if t > ms {
			ms, at = t, b.BaseOffset()
		}
		return unread == nil
	})
	if err == nil {
		err = unread
	}
	return ms, at, err
}

// find returns the first record from pos on, at or above start, whose timestamp satisfies wanted.
func (s *segment) find(pos, start int64, wanted func(ms int64) bool) (found RecordTime, ok bool, err error) {
	walk := s.walk(pos, true, func(_ int64, b Batch) bool {
		if !wanted(b.MaxTimestamp()) || b.LastOffset() < start {
			return true
		}
		err = b.each(func(r *raw) error {
			at, t := b.BaseOffset()+int64(r.offsetDelta), b.timestamp(r)
			if !ok && at >= start && wanted(t) {
				found, ok = RecordTime{at, t, b.LeaderEpoch()}, true
			}
			return nil
		})
		return !ok && err == nil
	})
	if walk != nil {
		return found, false, walk
	}
	return found, ok, err
}
