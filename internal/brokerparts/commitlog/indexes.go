package commitlog

import (
	"bytes"
	"encoding/binary"
	"math"
	"os"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/rawfile"
)

// Suffixes of the files that accompany a segment's .log. Kafka trusts existing ones and rebuilds
// missing ones, so they are removed before a .log is rewritten and written again afterwards.
const (
	offsetIndexSuffix = ".index"
	timeIndexSuffix   = ".timeindex"
	txnIndexSuffix    = ".txnindex"
)

var companions = []string{offsetIndexSuffix, timeIndexSuffix, txnIndexSuffix}

// beside returns the path of one of the segment's companions.
func (s *segment) beside(suffix string) string { return strings.TrimSuffix(s.path, ".log") + suffix }

// trustIndexes decides on the index files that Open found. Those of an earlier segment are kept if
// it is below the recovery point; others may be incomplete. Kafka rebuilds those of the last
// segment anyway, so they stay until index comes to them: removing two files of every log would
// take longer than reading it.
func (l *Log) trustIndexes(s *segment, aborted []transaction, has indexFiles, torn, last bool) error {
	switch whole := has.offset && has.time && !torn; {
	case has == indexFiles{}:
		return nil
	case whole && last && !has.txn && s.size > 0 && !s.indexTooLong():
		s.indexFound = true
		return nil
	case !whole || last || s.next > l.opts.RecoveryPoint:
		return s.unindex()
	}
	s.indexedMarks, s.indexedTime, s.indexedNext, s.indexSynced = len(s.marks)+1, s.maxTimestamp, s.next, true
	return s.mendTxnIndex(aborted)
}

// indexTooLong reports whether the offset index may have more entries than the records allow, as one
// that Kafka has preallocated.
func (s *segment) indexTooLong() bool {
	st, err := os.Stat(s.beside(offsetIndexSuffix))
	return err != nil || st.Size() > 8*int64(len(s.marks))
}

// adoptIndexes reports whether the files that Open found are those that index would write. If
// not, the caller must remove them.
func (s *segment) adoptIndexes() bool {
	holds := func(suffix string, want []byte) bool {
		got, err := rawfile.Read(s.beside(suffix))
		return err == nil && bytes.Equal(got, want)
	}
	s.indexFound = false
	offsets, times := s.newEntries()
	return holds(offsetIndexSuffix, offsets) && holds(timeIndexSuffix, times)
}

// unindex removes the segment's index files.
func (s *segment) unindex() error {
	s.indexedMarks, s.indexedTime, s.indexedNext, s.indexSynced, s.indexFound = 0, -1, 0, false, false
	if s.path == "" {
		return nil
	}
	for _, suffix := range companions {
		if err := removeFile(s.beside(suffix)); err != nil {
			return err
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
	if s.indexFound {
		if !sync && len(ended) == 0 && s.adoptIndexes() {
			return nil
		}
		if err := s.unindex(); err != nil {
			return err
		}
	}
	begin := s.indexedMarks == 0
	offsets, times := s.newEntries()
	err := extend(s.beside(offsetIndexSuffix), offsets, begin, sync)
	if err == nil {
		err = extend(s.beside(timeIndexSuffix), times, begin, sync)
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

// newEntries returns what the offset index and the time index lack, and counts it as written.
func (s *segment) newEntries() (offsets, times []byte) {
	at := func(ms, offset int64) {
		if ms > s.indexedTime && offset-s.base <= math.MaxInt32 {
			times = binary.BigEndian.AppendUint64(times, uint64(ms))
			times = binary.BigEndian.AppendUint32(times, uint32(offset-s.base))
			s.indexedTime = ms
		}
	}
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
	return offsets, times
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
