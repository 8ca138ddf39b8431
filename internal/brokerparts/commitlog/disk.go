package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/internal/base/rawfile"
)

const (
	epochFile     = "leader-epoch-checkpoint"
	tmpSuffix     = ".tmp"
	deletedSuffix = ".deleted"
	// Compaction writes a .cleaned file, renames it to .swap when it is complete, removes the old
	// segments, and then drops the suffix.
	cleanedSuffix = ".cleaned"
	swapSuffix    = ".swap"
)

// disk holds the additional state of a log that is stored in files.
type disk struct {
	dir     string
	flushed int64 // offsets below it are synced
	cut     int64 // bytes of torn batches that Open cut off
	unsaved bool  // the file of leader epochs is out of date

	// ahead is what the file of leader epochs holds while it has entries at or above the log's end,
	// which Open has dropped. They do no harm until the end moves up, and a leader that goes on in
	// its epoch assigns the same again.
	ahead epochCache

	snapshots []int64 // offsets of the producer snapshots, ascending
}

// Open opens or creates the log in a partition directory with Kafka's layout. It verifies every
// batch from the recovery point on and truncates the log at the first invalid one. Damage below the
// recovery point is a *DamageError. The high watermark begins at the log start offset; the caller
// restores it from its checkpoint.
func Open(dir string, o Options) (*Log, error) {
	if err := platform.CheckDataFolder("a log on disk", "keep the log in memory"); err != nil {
		return nil, &StorageError{"open", dir, err}
	}
	l := &Log{opts: o, disk: &disk{dir: dir}}
	found, err := list(dir)
	if err != nil {
		if os.Mkdir(dir, 0o755) == nil { // nothing to read, so no file handle is needed
			return l, l.startAt(o.LogStartOffset)
		}
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return nil, &StorageError{"create", dir, err}
		}
		found, err = list(dir)
	}
	if err == nil {
		err = l.finishSwaps(&found)
	}
	if err != nil {
		return nil, err
	}
	bases := found.bases
	l.disk.snapshots = found.snapshots
	var seen epochCache // from the batches
	state := &replay{disk: l.disk, snapshots: slices.Clone(l.disk.snapshots)}
	if len(bases) > 0 {
		state.next = bases[0]
	}
	for i, base := range bases {
		s := newSegment(dir, base)
		torn, err := l.recover(s, &seen, state)
		if err != nil {
			return nil, err
		}
		l.segments = append(l.segments, s)
		l.size += s.size
		l.end = max(l.end, s.next)
		if err := l.trustIndexes(s, state.txns.aborted, found.indexes[base], torn, i == len(bases)-1); err != nil {
			return nil, err
		}
		if torn {
			if err := l.dropFiles(bases[i+1:]); err != nil {
				return nil, err
			}
			break
		}
	}
	if len(l.segments) > 0 {
		l.start = l.segments[0].base
	}
	l.disk.flushed = min(max(o.RecoveryPoint, l.start), l.end)
	if err := l.loadEpochs(seen); err != nil {
		return nil, err
	}
	if err := l.pruneSnapshots(); err != nil {
		return nil, err
	}
	if err := state.reach(l.end); err != nil {
		return nil, err
	}
	l.producers, l.txns = state.producers, state.txns
	return l, l.startAt(o.LogStartOffset)
}

// startAt applies the checkpointed log start offset.
func (l *Log) startAt(start int64) error {
	l.high = l.end
	var err error
	if start > l.end {
		err = l.TruncateFullyAndStartAt(start)
	} else {
		err = l.RaiseStart(start)
	}
	l.high = l.start
	return err
}

// rollAtEnd begins a new segment at the log's end, with a snapshot of the producers.
func (l *Log) rollAtEnd() (*segment, error) {
	s, err := l.roll(l.end)
	if err != nil {
		return nil, err
	}
	return s, l.takeSnapshot(l, l.opts.FlushMessages > 0)
}

// roll closes the last segment and begins a new one.
func (l *Log) roll(base int64) (*segment, error) {
	if n := len(l.segments); n > 0 {
		last := l.segments[n-1]
		if l.opts.FlushMessages > 0 && last.file != nil {
			if err := last.file.Sync(); err != nil {
				return nil, l.fail(&StorageError{"sync", last.path, err})
			}
		}
		last.close()
		if err := last.index(l.txns.aborted, false); err != nil {
			return nil, l.fail(err)
		}
	}
	s := newSegment(l.disk.dir, base)
	if err := s.unindex(); err != nil {
		return nil, l.fail(err)
	}
	f, err := os.OpenFile(s.path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return nil, l.failOpen(&StorageError{"create", s.path, err})
	}
	s.file = f
	l.segments = append(l.segments, s)
	return s, nil
}

// persistEnd creates an empty segment unless the last one ends at x, so that end offset x survives a
// restart.
func (l *Log) persistEnd(x int64) error {
	if n := len(l.segments); l.disk == nil || n > 0 && l.segments[n-1].next >= x || x == 0 {
		return nil
	}
	_, err := l.roll(x)
	return err
}

// fail marks a disk log as failed, because the state of its files is unknown, and returns err.
func (l *Log) fail(err error) error {
	if l.disk != nil && l.failed == nil {
		l.failed = err
	}
	return err
}

// failOpen is like fail, but running out of file handles leaves the log usable.
func (l *Log) failOpen(err error) error {
	if OutOfHandles(err) {
		return err
	}
	return l.fail(err)
}

// Err returns the error that makes the log reject writes until it is reopened, or nil.
func (l *Log) Err() error { return l.failed }

// written completes an append: it saves changed epochs and applies flush.messages.
func (l *Log) written(epochsChanged bool) error {
	if l.disk == nil {
		return nil
	}
	if epochsChanged || l.disk.unsaved {
		if err := l.saveEpochs(); err != nil {
			return err
		}
	}
	if n := l.opts.FlushMessages; n > 0 && l.end-l.disk.flushed >= n {
		return l.Flush()
	}
	return nil
}

// Flush syncs all appended records and advances RecoveryPoint. In memory it does nothing.
func (l *Log) Flush() error {
	if l.disk == nil || l.disk.flushed >= l.end {
		return nil
	}
	if l.failed != nil {
		return l.failed
	}
	for i := len(l.segments) - 1; i >= 0 && l.segments[i].next > l.disk.flushed; i-- {
		if err := l.segments[i].sync(); err != nil {
			return l.fail(err)
		}
	}
	if err := syncDir(l.disk.dir); err != nil {
		return l.fail(err)
	}
	l.disk.flushed = l.end
	return nil
}

func (s *segment) sync() error {
	f := s.file
	if f == nil {
		var err error
		if f, err = os.OpenFile(s.path, os.O_RDWR, 0); err != nil {
			return &StorageError{"open", s.path, err}
		}
		defer f.Close()
	}
	if err := f.Sync(); err != nil {
		return &StorageError{"sync", s.path, err}
	}
	return nil
}

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err == nil {
		err = d.Sync()
		d.Close()
	}
	if err != nil {
		return &StorageError{"sync", dir, err}
	}
	return nil
}

// RecoveryPoint returns the offset below which all records are synced; in memory, the end offset.
func (l *Log) RecoveryPoint() int64 {
	if l.disk == nil {
		return l.end
	}
	return l.disk.flushed
}

// Close flushes and closes the files. In memory it does nothing.
func (l *Log) Close() error {
	err := l.Flush()
	if err == nil && l.disk != nil && l.failed == nil {
		err = errors.Join(l.written(false), l.indexAll(), l.takeSnapshot(l, false))
	}
	for _, s := range l.segments {
		s.close()
	}
	if l.disk != nil && l.failed == nil {
		l.failed = &StorageError{"use", l.disk.dir, os.ErrClosed}
	}
	return err
}

// Delete removes all records and the partition directory.
func (l *Log) Delete() error {
	for _, s := range l.segments {
		s.close()
		s.release()
	}
	dir := ""
	if l.disk != nil {
		dir = l.disk.dir
	}
	*l = Log{opts: l.opts, disk: l.disk}
	if dir == "" {
		return nil
	}
	l.failed = &StorageError{"use", dir, os.ErrClosed}
	// Rename first, so that leftovers of a failed removal cannot end up in a new topic of this name.
	if gone := retiredName(dir, "delete"); os.Rename(dir, gone) == nil {
		dir = gone
	}
	if err := os.RemoveAll(dir); err != nil {
		return &StorageError{"remove", dir, err}
	}
	return nil
}

// SetAside closes a log on disk and gives its directory the suffix -stray, so that no broker
// loads it. It does nothing to a log in memory.
func (l *Log) SetAside() error {
	if l.disk == nil {
		return nil
	}
	if err := l.Close(); err != nil {
		return err
	}
	if err := os.Rename(l.disk.dir, retiredName(l.disk.dir, "stray")); err != nil {
		return &StorageError{"rename", l.disk.dir, err}
	}
	return nil
}

// retiredName returns Kafka's name for a partition directory that is no longer used.
func retiredName(dir, suffix string) string {
	const longestName = 255
	name := fmt.Sprintf("%s.%016x%016x-%s", filepath.Base(dir), rand.Uint64(), rand.Uint64(), suffix)
	return filepath.Join(filepath.Dir(dir), name[max(0, len(name)-longestName):])
}

// loadEpochs reads the leader epoch checkpoint, drops entries at or above the end offset, and adds
// newer epochs seen in the batches.
func (l *Log) loadEpochs(seen epochCache) error {
	path := filepath.Join(l.disk.dir, epochFile)
	data, err := rawfile.Read(path)
	if err != nil && !os.IsNotExist(err) {
		return &StorageError{"read", path, err}
	}
	if err == nil {
		lines, err := parseCheckpoint(data, 2)
		if err != nil {
			return &StorageError{"read", path, fmt.Errorf("%w; remove it, and it is rebuilt from the records", err)}
		}
		for _, f := range lines {
			epoch, err1 := strconv.ParseInt(f[0], 10, 32)
			start, err2 := strconv.ParseInt(f[1], 10, 64)
			if err1 != nil || err2 != nil || epoch < 0 || start < 0 {
				return &StorageError{"read", path, fmt.Errorf("%q is not an epoch and offset; remove it, and it is rebuilt from the records", strings.Join(f, " "))}
			}
			l.epochs.assign(int32(epoch), start)
		}
	}
	before := slices.Clone(l.epochs)
	if l.epochs.cutEnd(l.end) {
		l.disk.ahead, l.disk.unsaved = before, true
	}
	added := false
	for _, e := range seen {
		if e.Epoch > l.epochs.latest() {
			added = l.epochs.assign(e.Epoch, e.Start) || added
		}
	}
	if !added {
		return nil
	}
	return l.saveEpochs()
}

// settleEpochs must precede a rise of the log's end, or after a crash the entries that Open has
// dropped would claim the new records.
func (l *Log) settleEpochs() error {
	if l.disk == nil || l.disk.ahead == nil {
		return nil
	}
	return l.saveEpochs()
}

// saveEpochs writes the leader epoch checkpoint. In memory it does nothing.
func (l *Log) saveEpochs() error {
	if l.disk == nil {
		return nil
	}
	ahead := l.disk.ahead
	if l.disk.ahead = nil; ahead != nil && slices.Equal(ahead, l.epochs) {
		l.disk.unsaved = false
		return nil
	}
	var b bytes.Buffer
	fmt.Fprintf(&b, "0\n%d\n", len(l.epochs))
	for _, e := range l.epochs {
		fmt.Fprintf(&b, "%d %d\n", e.Epoch, e.Start)
	}
	path := filepath.Join(l.disk.dir, epochFile)
	err := writeFile(path, b.Bytes(), l.opts.FlushMessages > 0)
	// Without a file handle the next append tries again. Until then no file is
	// better than a stale one: Open rebuilds it from the batches.
	if l.disk.unsaved = OutOfHandles(err); l.disk.unsaved {
		if gone := os.Remove(path); gone == nil || os.IsNotExist(gone) {
			return nil
		}
	}
	if err != nil {
		return l.fail(err)
	}
	return nil
}
