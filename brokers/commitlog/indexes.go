package commitlog

import (
	"encoding/binary"
	"math"
	"os"
	"strings"
)

// Suffixes of the files that accompany a segment's .log. Kafka trusts existing ones and rebuilds
// missing ones, so they are removed before a .log is rewritten and written again afterwards.
const (
	offsetIndexSuffix = ".index"
	timeIndexSuffix   = ".timeindex"
	txnIndexSuffix    = ".txnindex"
)

var companions = []string{offsetIndexSuffix, timeIndexSuffix, txnIndexSuffix}

// unindex removes the segment's index files.
func (s *segment) unindex() error {
	s.indexedMarks, s.indexedTime, s.indexedNext, s.indexSynced = 0, -1, 0, false
	if s.path == "" {
		return nil
	}
	for _, suffix := range companions {
		path := strings.TrimSuffix(s.path, ".log") + suffix
		if err := os.Remove(path); err != nil && !os.IsNotExist(err) {
			return &StorageError{"remove", path, err}
		}
	}
	return nil
}

// index brings the segment's index files up to date. They must be synced before a recovery point
// covers them, except those of the last segment, which Kafka always checks.
func (s *segment) index(aborted []transaction, sync bool) error {
	if s.path == "" || s.size == 0 && !sync || s.indexSynced {
		return nil
	}
	ended := txnIndex(aborted, max(s.base, s.indexedNext), s.next)
	if s.indexedMarks == len(s.marks)+1 && s.indexedTime == s.maxTimestamp && len(ended) == 0 && !sync {
		return nil
	}
	var offsets, times []byte
	at := func(ms, offset int64) {
		if ms > s.indexedTime && offset-s.base <= math.MaxInt32 {
			times = binary.BigEndian.AppendUint64(times, uint64(ms))
			times = binary.BigEndian.AppendUint32(times, uint32(offset-s.base))
			s.indexedTime = ms
		}
	}
	begin := s.indexedMarks == 0
	for _, m := range s.marks[max(s.indexedMarks-1, 0):] {
		if m.offset-s.base > math.MaxInt32 || m.pos > math.MaxInt32 {
			break
		}
		offsets = binary.BigEndian.AppendUint32(offsets, uint32(m.offset-s.base))
		offsets = binary.BigEndian.AppendUint32(offsets, uint32(m.pos))
		at(m.maxBefore, m.maxLast)
	}
	at(s.maxTimestamp, s.maxLast)
	s.indexedMarks, s.indexedNext = len(s.marks)+1, s.next
	stem := strings.TrimSuffix(s.path, ".log")
	err := extend(stem+offsetIndexSuffix, offsets, begin, sync)
	if err == nil {
		err = extend(stem+timeIndexSuffix, times, begin, sync)
	}
	if err == nil && (len(ended) > 0 || sync && endingFrom(aborted, s.base) < endingFrom(aborted, s.next)) {
		err = extend(s.txnIndexPath(), ended, begin, sync)
	}
	if err != nil { // Kafka would trust an incomplete index
		return s.unindex()
	}
	s.indexSynced = sync
	return nil
}

// extend appends data to a file. If begin is set, it truncates the file first.
func extend(path string, data []byte, begin, sync bool) error {
	if len(data) == 0 && !begin && !sync {
		return nil
	}
	how := os.O_WRONLY | os.O_CREATE | os.O_APPEND
	if begin {
		how = os.O_WRONLY | os.O_CREATE | os.O_TRUNC
	}
	f, err := os.OpenFile(path, how, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return closeWritten(f, err, sync)
}

// WriteIndexes updates the last segment's index files for external tools. In memory it does
// nothing.
func (l *Log) WriteIndexes() error {
	if l.disk == nil || l.failed != nil || len(l.segments) == 0 {
		return nil
	}
	if err := l.segments[len(l.segments)-1].index(l.txns.aborted, false); err != nil {
		return l.fail(err)
	}
	return nil
}

// indexAll brings the index files of all segments up to date.
func (l *Log) indexAll() error {
	for i, s := range l.segments {
		if err := s.index(l.txns.aborted, i < len(l.segments)-1); err != nil {
			return err
		}
	}
	return nil
}
