package commitlog

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// DirtyAt returns how many cleanable bytes are not compacted yet, and the total of cleanable bytes,
// for comparison with min.cleanable.dirty.ratio. Records younger than min.compaction.lag.ms are not
// cleanable.
func (l *Log) DirtyAt(now time.Time) (dirty, total int64) {
	for _, s := range l.cleanable(now) {
		total += s.size
		if s.next > l.cleaned {
			dirty += s.size
		}
	}
	return dirty, total
}

// cleanable returns the segments entirely below the last stable offset, excluding the active
// segment and those younger than min.compaction.lag.ms.
func (l *Log) cleanable(now time.Time) []*segment {
	stable := l.LastStableOffset()
	n := 0
	for n < len(l.segments) {
		run := l.runAt(n)
		last := run[len(run)-1]
		young := l.opts.CompactionLag > 0 && last.next > l.cleaned && now.UnixMilli()-newest(run, now) < l.opts.CompactionLag.Milliseconds()
		if n+len(run) == len(l.segments) && !l.ended || last.next > stable || young {
			break
		}
		n += len(run)
	}
	return l.segments[:n]
}

// Compact keeps only the last record of each key in the cleanable segments (cleanup.policy=compact)
// and returns the number of bytes freed. Offsets do not change. A tombstone is removed once the
// duration tombstones (delete.retention.ms) has passed since its first compaction. Records without
// a key and records of aborted transactions are removed. A marker is treated like a tombstone from
// the first compaction that finds nothing left of its transaction. An emptied batch keeps its header
// while it is the last of the log or of its producer. After an error the log is intact, unless Err
// reports otherwise.
func (l *Log) Compact(now time.Time, tombstones time.Duration) (freed int64, err error) {
	if l.failed != nil {
		return 0, l.failed
	}
	sources := l.cleanable(now)
	if len(sources) == 0 {
		return 0, nil
	}
	c := &compaction{l: l, now: now.UnixMilli(), horizon: now.Add(tombstones).UnixMilli(), newest: map[string]int64{}, aborted: l.txns.batches(),
		underway: map[int64]bool{}, spent: map[int64]bool{}}
	for _, s := range sources {
		if s.next > l.cleaned {
			if err := c.indexKeys(s); err != nil {
				return 0, err
			}
		}
	}
	before, end := l.size, sources[len(sources)-1].next
	rest := slices.Clone(l.segments[len(sources):])
	sources = slices.Clone(sources)
	l.join(sources)
	var done []*segment
	for len(sources) > 0 {
		n := l.group(sources)
		s, err := c.rewrite(sources[:n])
		if err != nil {
			return 0, err
		}
		if s != sources[0] {
			for _, old := range sources[:n] {
				old.release()
			}
		}
		if s.size > 0 || l.disk != nil {
			done = append(done, s)
			l.opts.Memory.take(l, s)
		} else {
			s.release()
		}
		sources = sources[n:]
		l.segments = slices.Concat(done, sources, rest) // let the replaced segments be collected now
		l.measure()
	}
	l.cleaned, l.expiry = end, c.expiry
	if err := l.pruneSnapshots(); err != nil {
		return 0, err
	}
	return before - l.size, nil
}

// join merges adjacent in-memory runs that together fit into segment.bytes.
func (l *Log) join(sources []*segment) {
	if l.disk != nil {
		return
	}
	into, size := sources[0].run, int64(0)
	for i := 0; i < len(sources); {
		run, n, here := sources[i].run, i, int64(0)
		for ; n < len(sources) && sources[n].run == run; n++ {
			here += sources[n].size
		}
		if size+here > l.segmentBytes() {
			into, size = run, 0
		}
		size += here
		for ; i < n; i++ {
			sources[i].run = into
		}
	}
}

// measure recomputes the size of the log.
func (l *Log) measure() {
	l.size = 0
	for _, s := range l.segments {
		l.size += s.size
	}
}

// group returns how many of the segments fit into one.
func (l *Log) group(sources []*segment) int {
	limit := l.segmentBytes()
	if l.disk == nil {
		limit = int64(l.chunkLimit())
	}
	size, n := sources[0].size, 1
	for ; n < len(sources); n++ {
		size += sources[n].size
		offsetsOverflow := sources[n].next-sources[0].base > math.MaxInt32
		otherRunInMemory := l.disk == nil && sources[n].run != sources[0].run
		if size > limit || offsetsOverflow || otherRunInMemory {
			break
		}
	}
	return n
}

// compaction is one run of Compact.
type compaction struct {
	l       *Log
	now     int64
	horizon int64            // delete horizon for tombstones first seen in this run
	expiry  int64            // the latest delete horizon of what is kept
	newest  map[string]int64 // offset of the last record of each key, of the dirty part
	aborted abortedBatches

	underway map[int64]bool // producers that have had a transactional batch since their last marker
	spent    map[int64]bool // offsets of the markers of empty transactions, in the segment being written
}

// indexKeys records the latest offset of each key in s.
func (c *compaction) indexKeys(s *segment) error {
	var failed error
	err := s.walk(s.before(c.l.cleaned), true, func(_ int64, b Batch) bool {
		if b.Control() || b.LastOffset() < c.l.cleaned || c.aborted.has(b) {
			return true
		}
		failed = b.each(func(r *raw) error {
			if r.key != nil {
				c.newest[string(r.key)] = b.BaseOffset() + int64(r.offsetDelta)
			}
			return nil
		})
		return failed == nil
	})
	return cmp.Or(err, failed)
}

// rewrite compacts sources into one segment. It returns sources[0] if nothing changes.
func (c *compaction) rewrite(sources []*segment) (*segment, error) {
	w, err := c.newWriter(sources[0].base)
	if err != nil {
		return nil, err
	}
	if c.l.disk == nil {
		w.s.run, w.s.created = sources[0].run, sources[0].created
	}
	changed := len(sources) > 1
	for _, s := range sources {
		var failed error
		err := s.walk(0, true, func(_ int64, b Batch) bool {
			var kept Batch
			if kept, failed = c.keep(b); failed != nil {
				return false
			}
			changed = changed || len(kept) != len(b) || len(kept) > 0 && &kept[0] != &b[0]
			failed = w.add(kept)
			return failed == nil
		})
		if err := cmp.Or(err, failed); err != nil {
			w.abandon()
			return nil, err
		}
	}
	if !changed {
		clear(c.spent)
		w.abandon()
		return sources[0], nil
	}
	if err := w.replace(sources); err != nil {
		return nil, c.l.fail(err)
	}
	if len(c.spent) > 0 { // listed without its marker, a transaction would hide its producer's later records
		c.l.txns.aborted = slices.DeleteFunc(c.l.txns.aborted, func(t transaction) bool { return c.spent[t.last] })
		clear(c.spent)
	}
	if err := w.s.index(c.l.txns.aborted, false); err != nil {
		return nil, c.l.fail(err)
	}
	return w.s, nil
}

// keep returns what remains of b: b itself, a rewritten batch, or nil.
func (c *compaction) keep(b Batch) (Batch, error) {
	if b.Control() {
		return c.keepMarker(b)
	}
	if b.Transactional() {
		c.underway[b.ProducerID()] = true
	}
	due, dated := b.deleteHorizon()
	hasTombstones := false
	var kept []Record
	isAborted := c.aborted.has(b)
	err := b.each(func(r *raw) error {
		o := b.BaseOffset() + int64(r.offsetDelta)
		newest, known := c.newest[string(r.key)]
		if isAborted || o < c.l.start || r.key == nil || known && newest > o || r.value == nil && dated && due <= c.now {
			return nil
		}
		headers, err := r.readHeaders()
		kept = append(kept, Record{Offset: o, Timestamp: b.BaseTimestamp() + r.timestampDelta, Key: r.key, Value: r.value, Headers: headers})
		hasTombstones = hasTombstones || r.value == nil
		return err
	})
	if err != nil {
		return nil, err
	}
	if hasTombstones {
		c.keepUntil(due, dated)
	}
	switch {
	case len(kept) == int(b.Count()) && (dated || !hasTombstones) && len(kept) > 0:
		return b, nil
	case len(kept) > 0:
		return c.repack(b, kept, hasTombstones)
	}
	return c.discard(b), nil
}

// keepMarker is keep for a control batch. A marker outlives its transaction's batches by
// delete.retention.ms, so that whoever has read some of those still learns the outcome.
func (c *compaction) keepMarker(b Batch) (Batch, error) {
	if b.Count() == 0 {
		return c.discard(b), nil
	}
	if _, ok := b.Marker(); !ok {
		return b, nil
	}
	if id := b.ProducerID(); c.underway[id] {
		delete(c.underway, id)
		return b, nil
	}
	if c.aborted[b.ProducerID()] != nil {
		c.spent[b.LastOffset()] = true
	}
	due, dated := b.deleteHorizon()
	if dated && due <= c.now {
		return c.discard(b), nil
	}
	c.keepUntil(due, dated)
	if dated {
		return b, nil
	}
	records, err := b.Records()
	if err != nil {
		return nil, err
	}
	return c.repack(b, records, true)
}

// keepUntil notes a batch that stays until its delete horizon, or this run's if it has none yet.
func (c *compaction) keepUntil(due int64, dated bool) {
	if !dated {
		due = c.horizon
	}
	c.expiry = max(c.expiry, due)
}

// discard returns nil for a batch without records to keep, or its header if that has the log's end,
// or the last sequence of its producer, or in the absence of one the producer's epoch.
func (c *compaction) discard(b Batch) Batch {
	p := c.l.producers[b.ProducerID()]
	hasLogEnd := b.LastOffset()+1 == c.l.end
	hasLastSequence := p != nil && p.lastOffset() == b.LastOffset()
	hasOnlyEpoch := p != nil && p.n == 0 && b.Control() && p.epoch == b.ProducerEpoch()
	if hasLogEnd || hasLastSequence || hasOnlyEpoch {
		return emptied(b)
	}
	return nil
}

// repack returns a batch of the kept records at their original offsets. If it has tombstones, its
// base timestamp becomes the delete horizon, as in Kafka.
func (c *compaction) repack(b Batch, kept []Record, hasTombstones bool) (Batch, error) {
	attributes, base := b.Attributes(), b.BaseTimestamp()
	if hasTombstones && attributes&deleteHorizonBit == 0 {
		attributes, base = attributes|deleteHorizonBit, c.horizon
	}
	e := newEncoder(base, len(b))
	for i := range kept {
		e.add(int32(kept[i].Offset-b.BaseOffset()), &kept[i])
	}
	out, err := e.finish(b.Compression(), b.LastOffsetDelta())
	if err != nil {
		return nil, err
	}
	largest := out.MaxTimestamp()
	if b.LogAppendTime() {
		largest = b.MaxTimestamp()
	}
	inherit(out, b, attributes, base, largest)
	return out, nil
}

// emptied returns b without its records.
func emptied(b Batch) Batch {
	if b.Count() == 0 {
		return b
	}
	out := make(Batch, HeaderSize)
	copy(out, b[:HeaderSize])
	binary.BigEndian.PutUint32(out[posLength:], HeaderSize-overhead)
	binary.BigEndian.PutUint32(out[posCount:], 0)
	inherit(out, b, b.Attributes()&^(compressionBits|deleteHorizonBit), b.BaseTimestamp(), b.MaxTimestamp())
	return out
}

// inherit copies the offset, epoch and producer fields of b to out, and completes the header.
func inherit(out, b Batch, attributes int16, baseTimestamp, maxTimestamp int64) {
	copy(out[posBaseOffset:posLength], b[posBaseOffset:posLength])
	copy(out[posLeaderEpoch:posMagic], b[posLeaderEpoch:posMagic])
	copy(out[posProducerID:posCount], b[posProducerID:posCount])
	out.setAttributes(attributes)
	binary.BigEndian.PutUint64(out[posBaseTimestamp:], uint64(baseTimestamp))
	out.setMaxTimestamp(maxTimestamp)
	out.setCRC()
}

// writer builds a new segment, in memory or in a temporary file.
type writer struct {
	s    *segment
	name string // final file name
	file *os.File
	out  *bufio.Writer
}

func (c *compaction) newWriter(base int64) (*writer, error) {
	w := &writer{s: newSegment("", base)}
	if c.l.disk == nil {
		return w, nil
	}
	w.name = filepath.Join(c.l.disk.dir, segmentName(base))
	f, err := os.Create(w.name + cleanedSuffix)
	if err != nil {
		return nil, &StorageError{"create", w.name + cleanedSuffix, err}
	}
	w.file, w.out = f, bufio.NewWriterSize(f, scanWindow)
	return w, nil
}

func (w *writer) add(b Batch) error {
	if len(b) == 0 {
		return nil
	}
	if w.file != nil {
		if _, err := w.out.Write(b); err != nil {
			return &StorageError{"write", w.file.Name(), err}
		}
	} else {
		w.s.mem = append(w.s.mem, b...)
	}
	w.s.note(b, w.s.size)
	return nil
}

func (w *writer) abandon() {
	if w.file != nil {
		w.file.Close()
		os.Remove(w.file.Name())
	}
}

// replace puts the new segment in the place of the old ones.
func (w *writer) replace(sources []*segment) error {
	if w.file == nil {
		w.s.mem = append(make([]byte, 0, len(w.s.mem)), w.s.mem...)
		return nil
	}
	if err := closeWritten(w.file, w.out.Flush(), true); err != nil {
		return &StorageError{"write", w.file.Name(), err}
	}
	swap := strings.TrimSuffix(w.file.Name(), cleanedSuffix) + swapSuffix
	if err := os.Rename(w.file.Name(), swap); err != nil {
		return &StorageError{"rename", w.file.Name(), err}
	}
	if err := syncDir(filepath.Dir(swap)); err != nil {
		return err
	}
	for _, s := range sources {
		if err := s.remove(); err != nil {
			return err
		}
	}
	if err := os.Rename(swap, w.name); err != nil {
		return &StorageError{"rename", swap, err}
	}
	w.s.path = w.name
	return nil
}
