package logscan

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"math"
	"os"
	"slices"
	"sort"
	"strings"
)

// lastBatches is how many batches at the end of a log a scan lists. Two replicas can be compared by
// their checksums unless one is further behind than that.
const lastBatches = 32

type segment struct {
	path       string
	base, size int64
}

func (seg segment) isSwap() bool { return strings.HasSuffix(seg.path, ".swap") }

func (seg segment) invalidAt(position int64) string {
	return fmt.Sprintf("%s has no valid batch at byte %d", seg.path, position)
}

// tail is what has been read of the end of a log.
type tail struct {
	last    []entry // at most lastBatches
	end     int64
	invalid string // why reading stopped before the end of a file
}

// appendLast appends e, and drops the first entry if there are too many.
func appendLast(entries []entry, e entry) []entry {
	if len(entries) == lastBatches {
		entries = slices.Delete(entries, 0, 1)
	}
	return append(entries, e)
}

// readTail reads the nth segment up to its end or to the first invalid batch.
func (s *scanner) readTail(seg segment, nth int, t *tail) error {
	f, err := os.Open(seg.path)
	if err != nil {
		return err
	}
	defer f.Close()
	t.end = max(t.end, seg.base)
	var position int64
	if !s.verifying {
		position = seg.lastIndexed(seg.size, func(position int64) (entry, bool, error) { return s.readEntry(f, position, seg.size) })
	}
	if position > 0 { // the batches before it were skipped
		t.last = t.last[:0]
	}
	for position < seg.size {
		e, ok, err := s.readEntry(f, position, seg.size)
		if err != nil {
			return err
		}
		if !ok || e.lastOffset < t.end || e.lastOffset == math.MaxInt64 { // no checksum covers the offset
			t.invalid = seg.invalidAt(position)
			return nil
		}
		e.segment = nth
		t.last, t.end = appendLast(t.last, e), e.lastOffset+1
		position += e.size
	}
	return nil
}

// extend adds earlier batches to a tail that has some, until there are enough. Batches can only be
// read forward, so it goes back by one index entry at a time. It gives up where they do not fit together.
func (t *tail) extend(segments []segment) error {
	nth, stop := t.last[0].segment, t.last[0].position
	for len(t.last) < lastBatches && (stop > 0 || nth > 0) {
		if stop == 0 {
			nth--
			stop = segments[nth].size
			continue
		}
		earlier, err := segments[nth].headersBefore(stop)
		if len(earlier) == 0 || segments[nth].isSwap() || earlier[len(earlier)-1].lastOffset >= t.last[0].lastOffset {
			return err
		}
		stop = earlier[0].position
		t.last = slices.Concat(earlier[max(0, len(earlier)+len(t.last)-lastBatches):], t.last)
	}
	return nil
}

// cleaned returns the offset below which the batches that were read show the log cleaner's work, or 0.
// A replica that has fetched a compacted log has no checkpoint of the cleaner, and neither has an
// emulated broker. If only the first segment shows it, all up to the tail may be compacted.
func (t *tail) cleaned(first entry, in segment, hasCheckpoint bool) (offset int64) {
	emptied := in.size == 0 && t.last[0].baseOffset > in.base
	if !hasCheckpoint && (emptied || first.rewritten || first.baseOffset > in.base) {
		offset = max(t.last[0].baseOffset, 0)
	}
	for i, e := range t.last {
		if e.rewritten {
			offset = e.lastOffset + 1
		} else if i > 0 && e.baseOffset > t.last[i-1].lastOffset+1 {
			offset = e.baseOffset
		}
	}
	return offset
}

// headersBefore returns the last batches before a position, or none if no batch ends there.
func (seg segment) headersBefore(stop int64) (entries []entry, _ error) {
	f, err := os.Open(seg.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	read := func(position int64) (entry, bool, error) { return readHeader(f, position, stop) }
	for position, end := seg.lastIndexed(stop, read), seg.base; position < stop; {
		e, ok, err := read(position)
		if !ok || e.lastOffset < end {
			return nil, err
		}
		entries, position, end = appendLast(entries, e), position+e.size, e.lastOffset+1
	}
	return entries, nil
}

// readFirst returns the first entry of a log, and notes its time.
func (s *scanner) readFirst(seg segment, r *Replica) (e entry, valid bool, _ error) {
	f, err := os.Open(seg.path)
	if err != nil {
		return e, false, err
	}
	defer f.Close()
	e, valid, err = s.readEntry(f, 0, seg.size)
	if !valid && seg.size > 0 {
		r.Damage = cmp.Or(r.Damage, seg.invalidAt(0))
	}
	r.FirstTime = e.time
	return e, valid, err
}

// lastIndexed returns the last position below stop that the segment's offset index has and that read
// accepts, or 0. The index is only a hint: after a crash it may be missing, ahead of the log, or end in zeros.
func (seg segment) lastIndexed(stop int64, read func(position int64) (entry, bool, error)) int64 {
	f, err := os.Open(strings.TrimSuffix(seg.path, ".log") + ".index")
	if err != nil {
		return 0
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return 0
	}
	at := func(i int) (offset, position int64) {
		var e [8]byte
		if _, err := f.ReadAt(e[:], int64(i*len(e))); err != nil {
			return 0, 0
		}
		return seg.base + int64(binary.BigEndian.Uint32(e[:])), int64(binary.BigEndian.Uint32(e[4:]))
	}
	used := sort.Search(int(info.Size()/8), func(i int) bool { _, position := at(i); return position == 0 || position >= stop })
	for i := used - 1; i >= 0; i-- {
		// Kafka may index several batches at once, with the offset of the last one.
		offset, position := at(i)
		if e, ok, _ := read(position); ok && e.lastOffset >= seg.base && e.lastOffset <= offset {
			return position
		}
	}
	return 0
}
