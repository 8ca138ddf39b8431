package logscan

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"sort"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
)

type segment struct {
	stem string // its path without the suffix
	base int64
}

// entry describes a batch, or a message of format v0 or v1.
type entry struct {
	size, lastOffset int64
	epoch            int32 // -1 in the old formats
	time             int64 // 0 if it has none
}

// tail is what has been read of the end of a log.
type tail struct {
	any     bool // last is set
	last    entry
	end     int64
	invalid string // why reading stopped before the end of a file
}

// readTail reads a segment up to its end or to the first invalid batch.
func (s *scanner) readTail(seg segment, t *tail) error {
	f, size, err := openSized(seg.stem + ".log")
	if err != nil {
		return err
	}
	defer f.Close()
	t.end = max(t.end, seg.base)
	var position int64
	if !s.Verify {
		position = lastIndexed(seg)
		if _, ok, err := s.readEntry(f, position, size); err != nil {
			return err
		} else if !ok {
			position = 0
		}
	}
	for position < size {
		e, ok, err := s.readEntry(f, position, size)
		if err != nil {
			return err
		}
		if !ok || e.lastOffset < t.end {
			t.invalid = fmt.Sprintf("%s has no valid batch at byte %d", f.Name(), position)
			return nil
		}
		t.any, t.last, t.end = true, e, e.lastOffset+1
		position += e.size
	}
	return nil
}

// readFirst returns the first entry of a segment, or the zero value.
func (s *scanner) readFirst(seg segment) (entry, error) {
	f, size, err := openSized(seg.stem + ".log")
	if err != nil {
		return entry{}, err
	}
	defer f.Close()
	e, _, err := s.readEntry(f, 0, size)
	return e, err
}

func openSized(path string) (*os.File, int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	f, err := os.Open(path)
	return f, info.Size(), err
}

// lastIndexed returns the position in the last entry of a segment's offset index, or 0. It is only
// a hint: after a crash the index may be missing or ahead of the log, and it ends in zeros.
func lastIndexed(seg segment) int64 {
	f, size, err := openSized(seg.stem + ".index")
	if err != nil {
		return 0
	}
	defer f.Close()
	position := func(i int) int64 {
		var e [8]byte // a relative offset and a position
		if _, err := f.ReadAt(e[:], int64(i*len(e))); err != nil {
			return 0
		}
		return int64(binary.BigEndian.Uint32(e[4:]))
	}
	return position(sort.Search(int(size/8), func(i int) bool { return position(i) == 0 }) - 1)
}

// Byte positions in all formats, and in v0 and v1.
const (
	lengthAt, lengthEnd, magicAt = 8, 12, 16
	oldChecksumAt, oldTimeAt     = 12, 18
	smallestMessage              = 26
)

// readEntry reads and checks what begins at a position in a file of the given size.
func (s *scanner) readEntry(f *os.File, position, size int64) (e entry, valid bool, err error) {
	var head [smallestMessage]byte
	if size-position < smallestMessage {
		return e, false, nil
	}
	if _, err := f.ReadAt(head[:], position); err != nil {
		return e, false, err
	}
	n, magic := lengthEnd+int64(binary.BigEndian.Uint32(head[lengthAt:])), head[magicAt]
	if n < smallestMessage || n > size-position || magic > 2 {
		return e, false, nil
	}
	s.batch = slices.Grow(s.batch[:0], int(n))[:n]
	if _, err := f.ReadAt(s.batch, position); err != nil {
		return e, false, err
	}
	if magic < 2 { // the offset of a compressed message is that of its last record
		if binary.BigEndian.Uint32(head[oldChecksumAt:]) != crc32.ChecksumIEEE(s.batch[magicAt:]) {
			return e, false, nil
		}
		e = entry{size: n, lastOffset: int64(binary.BigEndian.Uint64(head[:])), epoch: -1}
		if magic == 1 {
			e.time = max(int64(binary.BigEndian.Uint64(head[oldTimeAt:])), 0)
		}
		return e, true, nil
	}
	b, _, invalid := commitlog.Next(s.batch)
	if invalid != nil || !b.CheckCRC() {
		return e, false, nil
	}
	s.MaxProducerID = max(s.MaxProducerID, b.ProducerID())
	return entry{size: n, lastOffset: b.LastOffset(), epoch: b.LeaderEpoch(), time: max(b.MaxTimestamp(), 0)}, true, nil
}
