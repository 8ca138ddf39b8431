package commitlog

import (
	"fmt"
	"os"
	"path/filepath"
	"sort"

	"github.com/zkcontroller/zkcontroller/internal/base/bufpool"
)

const (
	// chunkSize is the usual maximum size of an in-memory chunk.
	chunkSize = 256 << 10
	// firstChunk is the least size of a log's first chunk, small so that many logs stay cheap.
	firstChunk = 128
	// indexInterval is how many bytes lie between two marks (Kafka's log.index.interval.bytes).
	indexInterval = 4096
	// scanWindow is how much of a file is read at once to walk its batches.
	scanWindow = 64 << 10
)

// segment is a sequence of batches in a file or in a chunk of memory. In memory, a run of chunks
// makes up one Kafka segment, the unit of rolling and retention.
type segment struct {
	base         int64 // lower bound of its offsets, and its file name
	next         int64 // one past its last batch
	size         int64 // bytes
	maxTimestamp int64 // largest timestamp, or -1
	maxAt        int64 // base offset of the first batch with that time
	maxLast      int64 // last offset of that batch
	firstTime    int64 // largest time of the run's first batch
	created      int64 // creation time in ms; 0 if unknown
	run          int64 // base offset of the run that it belongs to
	firstSeen    int64 // stands in for missing timestamps (see newest); 0 if unset
	marks        []mark
	marked       int64 // earliest position of the next mark

	mem     []byte // in memory
	owner   *Log   // set while the chunk is counted
	held    int64  // bytes counted
	earlier int64  // total size of the earlier chunks of the run

	path string   // on disk
	file *os.File // on disk, while it is written to

	indexedMarks int   // 1 + the number of marks in the index files; 0 without files
	indexedTime  int64 // last timestamp in the time index
	indexedNext  int64 // the transaction index has the markers below this offset
	indexSynced  bool  // the index files are complete and synced
	indexFound   bool  // the offset and time index are those that Open found, and not yet checked
}

// mark is an entry of the sparse index.
type mark struct {
	pos       int64 // position of the batch
	from      int64 // all earlier batches end below this offset
	offset    int64 // last offset of the batch, as Kafka's index files have it
	maxBefore int64 // largest timestamp of the earlier batches
	maxLast   int64 // last offset of the batch with that timestamp
}

func segmentName(base int64) string { return fmt.Sprintf("%020d.log", base) }

func newSegment(dir string, base int64) *segment {
	s := &segment{base: base, next: base, run: base, maxTimestamp: -1, maxAt: -1, maxLast: -1, marked: indexInterval, indexedTime: -1}
	if dir != "" {
		s.path = filepath.Join(dir, segmentName(base))
	}
	return s
}

// note updates the segment's index and bounds for batch b, already written at pos.
func (s *segment) note(b Batch, pos int64) {
	if pos >= s.marked {
		s.marks = append(s.marks, mark{pos, s.next, b.LastOffset(), s.maxTimestamp, s.maxLast})
		s.marked = pos + indexInterval
	}
	if pos == 0 && s.earlier == 0 {
		s.firstTime = b.MaxTimestamp()
	}
	if t := b.MaxTimestamp(); t > s.maxTimestamp {
		s.maxTimestamp, s.maxAt, s.maxLast = t, b.BaseOffset(), b.LastOffset()
	}
	s.next, s.firstSeen = b.LastOffset()+1, 0
	s.size = pos + int64(b.Size())
}

// room reports whether n more bytes fit into the segment's memory.
func (s *segment) room(n int) bool { return n <= cap(s.mem)-len(s.mem) }

// write appends b. The caller then calls note for each batch.
func (s *segment) write(b []byte) error {
	s.indexSynced = false
	if s.path == "" {
		s.mem = append(s.mem, b...)
		return nil
	}
	if s.file == nil {
		f, err := os.OpenFile(s.path, os.O_RDWR|os.O_CREATE, 0o644)
		if err != nil {
			return &StorageError{"open", s.path, err}
		}
		s.file = f
	}
	if _, err := s.file.WriteAt(b, s.size); err != nil {
		return &StorageError{"append to", s.path, err}
	}
	return nil
}

// read returns n bytes from pos on.
func (s *segment) read(lent *bufpool.Loan, pos, n int64) ([]byte, error) {
	if s.path == "" {
		return s.mem[pos : pos+n : pos+n], nil
	}
	b := lent.Take(int(n))
	return b, s.readInto(b, pos)
}

func (s *segment) readInto(b []byte, pos int64) error {
	f := s.file
	if f == nil {
		var err error
		if f, err = os.Open(s.path); err != nil {
			return &StorageError{"open", s.path, err}
		}
		defer f.Close()
	}
	if _, err := f.ReadAt(b, pos); err != nil {
		return &StorageError{"read", s.path, err}
	}
	return nil
}

// before returns a position less than indexInterval bytes before the start of the first batch that
// ends at or above offset o.
func (s *segment) before(o int64) int64 {
	i := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].from > o })
	if i == 0 {
		return 0
	}
	return s.marks[i-1].pos
}

// beforeTime returns a position before which no batch has a timestamp of ts or later.
func (s *segment) beforeTime(ts int64) int64 {
	i := sort.Search(len(s.marks), func(i int) bool { return s.marks[i].maxBefore >= ts })
	if i == 0 {
		return 0
	}
	return s.marks[i-1].pos
}

// walk calls f for each batch from pos on until f returns false. Unless whole is set, f may receive
// only the header. The bytes are valid only during the call.
func (s *segment) walk(pos int64, whole bool, f func(pos int64, b Batch) bool) error {
	if s.path == "" {
		for b := range Batches(s.mem[pos:s.size]) {
			if !f(pos, b) {
				return nil
			}
			pos += int64(len(b))
		}
		return nil
	}
	w := &window{s: s}
	for pos < s.size {
		b, err := w.batch(pos, whole)
		if err != nil {
			return err
		}
		if !f(pos, b) {
			return nil
		}
		pos += int64(b.Size())
	}
	return nil
}

// window reads a file's batches through a buffer. What is read has been checked
// before, when it was appended or the log was opened.
type window struct {
	s   *segment
	buf []byte
	at  int64 // file position of buf
}

func (w *window) batch(pos int64, whole bool) (Batch, error) {
	b, err := w.bytes(pos, HeaderSize)
	if err != nil {
		return nil, err
	}
	size := int64(Batch(b).Size())
	if size < HeaderSize || pos+size > w.s.size {
		return nil, &DamageError{w.s.path, pos, "invalid batch length"}
	}
	if !whole {
		return Batch(b), nil
	}
	b, err = w.bytes(pos, size)
	return Batch(b), err
}

func (w *window) bytes(pos, n int64) ([]byte, error) {
	if end := w.at + int64(len(w.buf)); pos < w.at || pos+n > end {
		want := min(max(n, scanWindow), w.s.size-pos)
		if want < n {
			return nil, &DamageError{w.s.path, pos, fmt.Sprintf("%d bytes are left, a batch needs %d", want, n)}
		}
		if int64(cap(w.buf)) < want {
			w.buf = make([]byte, want)
		}
		w.buf, w.at = w.buf[:want], pos
		if err := w.s.readInto(w.buf, pos); err != nil {
			w.buf = w.buf[:0]
			return nil, err
		}
	}
	return w.buf[pos-w.at : pos-w.at+n : pos-w.at+n], nil
}

// cut truncates the segment at pos.
func (s *segment) cut(pos int64) error {
	if err := s.unindex(); err != nil {
		return err
	}
	if s.path == "" {
		// Readers may still hold these bytes, so cap the slice to prevent overwriting them.
		s.mem = s.mem[:pos:pos]
	} else if err := os.Truncate(s.path, pos); err != nil {
		return &StorageError{"truncate", s.path, err}
	}
	s.size, s.next = pos, s.base
	s.marks, s.marked = s.marks[:0], indexInterval
	s.maxTimestamp, s.maxAt, s.maxLast = -1, -1, -1
	return s.walk(0, false, func(at int64, b Batch) bool {
		s.note(b, at)
		s.size = pos
		return true
	})
}

func (s *segment) close() {
	if s.file != nil {
		s.file.Close()
		s.file = nil
	}
}

func (s *segment) remove() error {
	s.close()
	s.release()
	if s.path == "" {
		s.mem = nil
		return nil
	}
	if err := removeFile(s.path); err != nil {
		return err
	}
	return s.unindex()
}
