package commitlog

import (
	"bufio"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
)

// finishSwaps completes interrupted compactions. It returns the base offsets of all segments, and
// which of them have indexes.
func (l *Log) finishSwaps() (bases []int64, indexed map[int64]bool, err error) {
	bases, swaps, indexed, err := l.list()
	if err != nil {
		return nil, nil, err
	}
	for _, base := range swaps {
		path := filepath.Join(l.disk.dir, segmentName(base))
		s := newSegment(l.disk.dir, base)
		s.path = path + swapSuffix
		var seen epochCache
		probe := &Log{disk: &disk{dir: l.disk.dir}}
		if torn, err := probe.recover(s, &seen, &replay{}); err != nil || torn {
			return nil, nil, &DamageError{s.path, s.size, "a compacted segment was not written whole"}
		}
		s.close()
		// It replaces every segment that begins within it.
		kept := bases[:0]
		for _, b := range bases {
			if b < base || b >= s.next && b != base {
				kept = append(kept, b)
				continue
			}
			if err := newSegment(l.disk.dir, b).remove(); err != nil {
				return nil, nil, err
			}
		}
		if err := newSegment(l.disk.dir, base).unindex(); err != nil {
			return nil, nil, err
		}
		delete(indexed, base)
		if err := os.Rename(s.path, path); err != nil {
			return nil, nil, &StorageError{"rename", s.path, err}
		}
		bases = append(kept, base)
		slices.Sort(bases)
	}
	return bases, indexed, nil
}

// list returns the sorted base offsets of segments and of swap files, and which segments have
// indexes. It removes temporary files.
func (l *Log) list() (bases, swaps []int64, indexed map[int64]bool, err error) {
	entries, err := os.ReadDir(l.disk.dir)
	if err != nil {
		return nil, nil, nil, &StorageError{"list", l.disk.dir, err}
	}
	indexes := map[int64]int{}
	unfinished := int64(math.MaxInt64) // the first segment that was being written
	for _, e := range entries {
		name := e.Name()
		path := filepath.Join(l.disk.dir, name)
		stem, swap := strings.CutSuffix(name, swapSuffix)
		kind := filepath.Ext(stem)
		switch {
		case strings.HasSuffix(name, tmpSuffix), strings.HasSuffix(name, cleanedSuffix), strings.HasSuffix(name, deletedSuffix), swap && kind != ".log":
			if base, err := strconv.ParseInt(strings.TrimSuffix(name, ".log"+cleanedSuffix), 10, 64); err == nil {
				unfinished = min(unfinished, base)
			}
			if err := os.Remove(path); err != nil {
				return nil, nil, nil, &StorageError{"remove", path, err}
			}
			continue
		case kind == offsetIndexSuffix, kind == timeIndexSuffix:
			if base, err := strconv.ParseInt(strings.TrimSuffix(stem, kind), 10, 64); err == nil {
				indexes[base]++
			}
			continue
		case kind != ".log":
			continue
		}
		base, err := strconv.ParseInt(strings.TrimSuffix(stem, ".log"), 10, 64)
		if err != nil || base < 0 || segmentName(base) != stem {
			return nil, nil, nil, &StorageError{"open", path, fmt.Errorf("not a valid segment name; move it out of the partition's folder")}
		}
		if swap {
			swaps = append(swaps, base)
		} else {
			bases = append(bases, base)
		}
	}
	slices.Sort(bases)
	slices.Sort(swaps)
	// These are parts of an interrupted segment split by Kafka; the original still exists.
	for len(swaps) > 0 && swaps[len(swaps)-1] > unfinished {
		path := filepath.Join(l.disk.dir, segmentName(swaps[len(swaps)-1])+swapSuffix)
		if err := os.Remove(path); err != nil {
			return nil, nil, nil, &StorageError{"remove", path, err}
		}
		swaps = swaps[:len(swaps)-1]
	}
	indexed = map[int64]bool{}
	for base, n := range indexes {
		indexed[base] = n == 2
	}
	return bases, swaps, indexed, nil
}

// recover rebuilds the state of a segment from its file, verifying batches from the recovery point
// on. It truncates the file at the first invalid batch and reports whether it did.
func (l *Log) recover(s *segment, seen *epochCache, state *replay) (torn bool, err error) {
	f, err := os.OpenFile(s.path, os.O_RDWR, 0)
	if err != nil {
		return false, &StorageError{"open", s.path, err}
	}
	defer f.Close()
	st, err := f.Stat()
	if err != nil {
		return false, &StorageError{"read", s.path, err}
	}
	size := st.Size()
	r := &scanner{r: bufio.NewReaderSize(f, scanWindow), left: size}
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
			if err := f.Truncate(pos); err != nil {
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
			return nil, "", fmt.Errorf("records of format v%d, as releases before 0.11 keep them, are not read here; give the broker log.dirs of its own, and it copies them from their leaders", magic)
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
	// size was checked against the file size, so a corrupt length cannot exhaust memory.
	if int64(cap(r.buf)) < size {
		r.buf = make([]byte, size)
	}
	b = r.buf[:size]
	if _, err := io.ReadFull(r.r, b); err != nil {
		return nil, "", err
	}
	if !b.CheckCRC() {
		return nil, "the checksum does not match", nil
	}
	return b, "", nil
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
