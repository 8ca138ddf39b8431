package commitlog

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/base/rawfile"
)

// finishSwaps completes interrupted compactions, and updates found.
func (l *Log) finishSwaps(found *listing) error {
	for _, base := range found.swaps {
		path := filepath.Join(l.disk.dir, segmentName(base))
		s := newSegment(l.disk.dir, base)
		s.path = path + swapSuffix
		var seen epochCache
		probe := &Log{disk: &disk{dir: l.disk.dir}}
		if torn, err := probe.recover(s, &seen, &replay{}); err != nil || torn {
			return &DamageError{s.path, s.size, "a compacted segment was not written whole"}
		}
		s.close()
		// It replaces every segment that begins within it.
		kept := found.bases[:0]
		for _, b := range found.bases {
			if b < base || b >= s.next && b != base {
				kept = append(kept, b)
				continue
			}
			if err := newSegment(l.disk.dir, b).remove(); err != nil {
				return err
			}
		}
		if err := newSegment(l.disk.dir, base).unindex(); err != nil {
			return err
		}
		delete(found.indexes, base)
		if err := os.Rename(s.path, path); err != nil {
			return &StorageError{"rename", s.path, err}
		}
		found.bases = append(kept, base)
		slices.Sort(found.bases)
	}
	return nil
}

// scanBuffers holds the readers of recover. A new one for each of many small logs would keep the
// collector busier than the reading.
var scanBuffers = sync.Pool{New: func() any { return bufio.NewReaderSize(nil, scanWindow) }}

// recover rebuilds the state of a segment from its file, verifying batches from the recovery point
// on. It truncates the file at the first invalid batch and reports whether it did.
func (l *Log) recover(s *segment, seen *epochCache, state *replay) (torn bool, err error) {
	f, err := rawfile.Open(s.path, os.O_RDWR)
	if err != nil {
		return false, &StorageError{"open", s.path, err}
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return false, &StorageError{"read", s.path, err}
	}
	r := &scanner{r: scanBuffers.Get().(*bufio.Reader), left: size}
	defer scanBuffers.Put(r.r)
	r.r.Reset(f)
	next := max(s.base, l.end)
	for r.left > 0 {
		pos := size - r.left
		b, reason, err := r.batch(l.opts.RecoveryPoint)
		if err != nil {
			return false, &StorageError{"read", s.path, err}
		}
		if reason == "" && b.BaseOffset() < next {
			reason = fmt.Sprintf("offset %d follows %d", b.BaseOffset(), next-1)
		}
		if reason != "" {
			if next < l.opts.RecoveryPoint {
				return false, &DamageError{s.path, pos, reason}
			}
			if err := os.Truncate(s.path, pos); err != nil {
				return false, &StorageError{"truncate", s.path, err}
			}
			l.disk.cut += size - pos
			return true, nil
		}
		s.note(b, pos)
		next = b.LastOffset() + 1
		if err := state.note(b); err != nil {
			return false, err
		}
		if b.LeaderEpoch() > seen.latest() {
			seen.assign(b.LeaderEpoch(), b.BaseOffset())
		}
	}
	return false, nil
}

// scanner reads a file's batches one after the other.
type scanner struct {
	r    *bufio.Reader
	left int64
	buf  []byte
}

// batch reads the next batch, or only the header of a data batch below the recovery point. If the
// batch is invalid, it returns the reason.
func (r *scanner) batch(recoveryPoint int64) (b Batch, reason string, err error) {
	if r.left < msgOverhead+msgMinSize { // a message of an old format may be shorter than a header
		return nil, fmt.Sprintf("%d bytes are left", r.left), nil
	}
	head, err := r.r.Peek(int(min(r.left, HeaderSize)))
	if err != nil {
		return nil, "", err
	}
	h := Batch(head)
	size := int64(h.Size())
	if magic := h.Magic(); (magic == 0 || magic == 1) && size >= msgOverhead+msgMinSize && size <= r.left {
		if r.oldMessage(size) {
			return nil, "", fmt.Errorf("records of format v%d, as releases before 0.11 keep them, are not read here; give the broker log.dirs of its own, and it copies what other brokers have", magic)
		}
		return nil, "a message of an old format whose checksum does not match", nil
	}
	if h.Magic() != 2 || size < HeaderSize || size > r.left {
		return nil, fmt.Sprintf("no batch of format v2 that fits in %d bytes", r.left), nil
	}
	if err := h.checkOffsets(); err != nil {
		return nil, err.Error(), nil
	}
	r.left -= size
	if h.LastOffset() < recoveryPoint && !h.Control() {
		r.buf = append(r.buf[:0], head...)
		return r.buf, "", r.skip(size)
	}
	if b, err = r.next(size); err != nil {
		return nil, "", err
	}
	if !b.CheckCRC() {
		return nil, "the checksum does not match", nil
	}
	return b, "", nil
}

// next returns the next n bytes, which are valid until the next read.
func (r *scanner) next(n int64) ([]byte, error) {
	if n <= scanWindow {
		b, err := r.r.Peek(int(n))
		if err != nil {
			return nil, err
		}
		return b, r.skip(n)
	}
	// n was checked against the file size, so a corrupt length cannot exhaust memory.
	if int64(cap(r.buf)) < n {
		r.buf = make([]byte, n)
	}
	_, err := io.ReadFull(r.r, r.buf[:n])
	return r.buf[:n], err
}

// oldMessage reports whether a valid v0 or v1 message follows. That is user data and must not be
// truncated as a torn write. It consumes the bytes, so the scan cannot continue.
func (r *scanner) oldMessage(size int64) bool {
	m := make([]byte, size)
	_, err := io.ReadFull(r.r, m)
	return err == nil && binary.BigEndian.Uint32(m[msgCRC:]) == crc32.ChecksumIEEE(m[msgBody:])
}

func (r *scanner) skip(n int64) error {
	for n > 0 {
		d, err := r.r.Discard(int(min(n, 1<<30)))
		if err != nil {
			return err
		}
		n -= int64(d)
	}
	return nil
}

func (l *Log) dropFiles(bases []int64) error {
	for _, base := range bases {
		path := filepath.Join(l.disk.dir, segmentName(base))
		st, err := os.Stat(path)
		if err != nil {
			return &StorageError{"remove", path, err}
		}
		l.disk.cut += st.Size()
		if err := newSegment(l.disk.dir, base).remove(); err != nil {
			return err
		}
	}
	return nil
}
