package logscan

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math"
	"os"
	"slices"
	"sort"
	"strings"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
)

type segment struct {
	path string
	base int64
}

func (seg segment) invalidAt(position int64) string {
	return fmt.Sprintf("%s has no valid batch at byte %d", seg.path, position)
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
	f, size, err := openSized(seg.path)
	if err != nil {
		return err
	}
	defer f.Close()
	t.end = max(t.end, seg.base)
	var position int64
	if !s.Verify {
		position = s.lastIndexed(seg, f, size)
	}
	for position < size {
		e, ok, err := s.readEntry(f, position, size)
		if err != nil {
			return err
		}
		if !ok || e.lastOffset < t.end || e.lastOffset == math.MaxInt64 { // no checksum covers the offset
			t.invalid = seg.invalidAt(position)
			return nil
		}
		t.any, t.last, t.end = true, e, e.lastOffset+1
		position += e.size
	}
	return nil
}

// readFirst notes the time of the first entry of a log.
func (s *scanner) readFirst(seg segment, r *Replica) error {
	f, size, err := openSized(seg.path)
	if err != nil {
		return err
	}
	defer f.Close()
	e, ok, err := s.readEntry(f, 0, size)
	if r.FirstTime = e.time; !ok && size > 0 {
		r.Damage = cmp.Or(r.Damage, seg.invalidAt(0))
	}
	return err
}

func openSized(path string) (*os.File, int64, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, 0, err
	}
	f, err := os.Open(path)
	return f, info.Size(), err
}

// lastIndexed returns the position of the last valid batch that a segment's offset index has, or 0.
// The index is only a hint: after a crash it may be missing, ahead of the log, or end in zeros.
func (s *scanner) lastIndexed(seg segment, log *os.File, logSize int64) int64 {
	f, size, err := openSized(strings.TrimSuffix(seg.path, ".log") + ".index")
	if err != nil {
		return 0
	}
	defer f.Close()
	at := func(i int) (offset, position int64) {
		var e [8]byte
		if _, err := f.ReadAt(e[:], int64(i*len(e))); err != nil {
			return 0, 0
		}
		return seg.base + int64(binary.BigEndian.Uint32(e[:])), int64(binary.BigEndian.Uint32(e[4:]))
	}
	used := sort.Search(int(size/8), func(i int) bool { _, position := at(i); return position == 0 || position >= logSize })
	for i := used - 1; i >= 0; i-- {
		// Kafka may index several batches at once, with the offset of the last one.
		offset, position := at(i)
		if e, ok, _ := s.readEntry(log, position, logSize); ok && e.lastOffset >= seg.base && e.lastOffset <= offset {
			return position
		}
	}
	return 0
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
	return entry{size: n, lastOffset: b.LastOffset(), epoch: max(b.LeaderEpoch(), -1), time: max(b.MaxTimestamp(), 0)}, true, nil
}
