package commitlog

import (
	"cmp"
	"slices"
	"time"
)

// TruncateTo removes the records at x and above (spec/broker.md §10.4). A batch that contains x is
// removed entirely, so the log may end below x. The high watermark and start offset are lowered if
// needed. If x is at or above the end offset, only leader epochs that start there are removed.
func (l *Log) TruncateTo(x int64) error {
	if l.failed != nil {
		return l.failed
	}
	if x >= l.end {
		if l.epochs.cutEnd(l.end) {
			return l.saveEpochs()
		}
		return nil
	}
	end, err := l.cut(max(x, 0))
	if err != nil {
		return l.fail(err)
	}
	l.end = end
	l.start = min(l.start, end)
	l.high = min(l.high, end)
	l.cleaned = min(l.cleaned, end)
	epochsChanged := l.epochs.cutEnd(end)
	if err := l.pruneSnapshots(); err != nil {
		return err
	}
	if err := l.rewindProducers(); err != nil {
		return l.fail(err)
	}
	if l.disk != nil {
		l.disk.flushed = min(l.disk.flushed, end)
	}
	if epochsChanged {
		return l.saveEpochs()
	}
	return nil
}

// cut drops the batches that hold offsets of x and above, and returns the new end offset.
func (l *Log) cut(x int64) (end int64, err error) {
	for n := len(l.segments); n > 0; n-- {
		s := l.segments[n-1]
		if s.next <= x && s.base <= x {
			break
		}
		if s.base >= x {
			l.size -= s.size
			l.segments = slices.Delete(l.segments, n-1, n)
			if err := s.remove(); err != nil {
				return 0, err
			}
			continue
		}
		pos, below := s.size, x
		err := s.walk(s.before(x), false, func(at int64, b Batch) bool {
			if b.LastOffset() < x {
				return true
			}
			pos, below = at, min(x, b.BaseOffset())
			return false
		})
		if err != nil {
			return 0, err
		}
		l.size -= s.size - pos
		if err := s.cut(pos); err != nil {
			return 0, err
		}
		x = below
		break
	}
	return x, l.persistEnd(x)
}

// TruncateFullyAndStartAt empties the log and restarts it at x (spec/broker.md §10.4).
func (l *Log) TruncateFullyAndStartAt(x int64) error {
	if l.failed != nil {
		return l.failed
	}
	if x < 0 {
		return &OffsetOutOfRange{x, l.start, l.end}
	}
	if err := l.settleEpochs(); err != nil {
		return err
	}
	for _, s := range l.segments {
		if err := s.remove(); err != nil {
			return l.fail(err)
		}
	}
	if err := l.disk.dropSnapshots(func(int64) bool { return true }); err != nil {
		return l.fail(err)
	}
	l.segments, l.size, l.txns = nil, 0, transactions{}
	l.start, l.end, l.high, l.cleaned = x, x, x, x
	l.producers, l.verifying = nil, nil
	epochsChanged := len(l.epochs) > 0
	l.epochs = nil
	if l.disk != nil {
		l.disk.flushed = x
	}
	if err := l.persistEnd(x); err != nil {
		return l.fail(err)
	}
	if epochsChanged {
		return l.saveEpochs()
	}
	return nil
}

// RaiseStart advances the log start offset to x, if x is higher, and removes the segments entirely
// below it. An x above the high watermark is an *OffsetOutOfRange (spec/broker.md §10.4).
func (l *Log) RaiseStart(x int64) error {
	if l.failed != nil {
		return l.failed
	}
	if x > l.high {
		return &OffsetOutOfRange{x, l.start, l.high}
	}
	if x <= l.start {
		return nil
	}
	l.start = x
	l.txns.begin(x)
	l.cleaned = max(l.cleaned, x)
	if err := l.dropBelow(x); err != nil {
		return l.fail(err)
	}
	if l.epochs.cutStart(x) {
		return l.saveEpochs()
	}
	return nil
}

// dropBelow removes the segments that end at x or below. On disk the last one stays, or an empty
// one that records the end offset.
func (l *Log) dropBelow(x int64) error {
	if n := len(l.segments); l.disk != nil && n > 0 && l.segments[n-1].next <= x && l.segments[n-1].size > 0 {
		// All batches go, so what they say of producers has to be saved first.
		if _, err := l.rollAtEnd(); err != nil {
			return err
		}
	}
	n := 0
	for ; n < len(l.segments) && l.segments[n].next <= x && (l.segments[n].size > 0 || n < len(l.segments)-1); n++ {
		l.size -= l.segments[n].size
		if err := l.segments[n].remove(); err != nil {
			return err
		}
	}
	l.segments = slices.Delete(l.segments, 0, n)
	return cmp.Or(l.persistEnd(l.end), l.pruneSnapshots())
}

// NoRetention disables a limit of Retain, like -1 in retention.bytes and retention.ms.
const NoRetention = -1

// Retain removes the oldest segments according to retention.bytes and retention.ms, and returns the
// number of bytes freed. Segments that reach above the high watermark stay. While memory is tight
// it removes single chunks, since one segment may be larger than all memory.
func (l *Log) Retain(now time.Time, bytes int64, age time.Duration) (freed int64, err error) {
	l.ExpireProducers(now)
	start, left := l.start, l.size
	for i := 0; i < len(l.segments); {
		run := l.segments[i : i+1]
		if !l.opts.Memory.Tight() {
			run = l.runAt(i)
		}
		i += len(run)
		size, next := int64(0), run[len(run)-1].next
		for _, s := range run {
			size += s.size
		}
		if size == 0 { // emptied by compaction: removed with the next one
			continue
		}
		old := age >= 0 && now.UnixMilli()-newest(run, now) > age.Milliseconds()
		large := bytes >= 0 && left-size >= bytes
		if next > l.high || !old && !large {
			break
		}
		left -= size
		start = next
	}
	if start == l.start {
		return 0, nil
	}
	before := l.size
	err = l.RaiseStart(start)
	return before - l.size, err
}

// newest returns the largest timestamp of a run. If it has none, newest returns the time of its
// first call since the last append.
func newest(run []*segment, now time.Time) int64 {
	ms := int64(-1)
	for _, s := range run {
		ms = max(ms, s.maxTimestamp)
	}
	if ms >= 0 {
		return ms
	}
	last := run[len(run)-1]
	if last.firstSeen == 0 {
		last.firstSeen = now.UnixMilli()
	}
	return last.firstSeen
}
