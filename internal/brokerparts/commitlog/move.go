package commitlog

import (
	"os"
	"path/filepath"
	"slices"
)

// Inherit prepares l, a copy on disk of all batches of current, to take that log's place. It
// takes over what the batches alone do not tell, and makes everything durable.
func (l *Log) Inherit(current *Log) error {
	if l.failed != nil {
		return l.failed
	}
	if err := l.settleEpochs(); err != nil {
		return err
	}
	if l.end < current.end { // current ends in a gap, which only an empty segment records
		if _, err := l.roll(current.end); err != nil {
			return err
		}
		l.end = current.end
	}
	// A snapshot that the copy has taken here lacks the producers whose batches are gone.
	if err := l.disk.dropSnapshots(func(at int64) bool { return at == l.end }); err != nil {
		return err
	}
	if err := l.takeSnapshot(current, true); err != nil {
		return err
	}
	l.epochs = slices.Clone(current.epochs)
	if err := l.saveEpochs(); err != nil {
		return err
	}
	return l.Flush()
}

// Rename gives the folder of an open log on disk another name in the same log directory.
func (l *Log) Rename(name string) error {
	to := filepath.Join(filepath.Dir(l.disk.dir), name)
	if err := os.Rename(l.disk.dir, to); err != nil {
		return &StorageError{"rename", l.disk.dir, err}
	}
	l.disk.dir = to
	for _, s := range l.segments {
		s.path = filepath.Join(to, segmentName(s.base))
	}
	return nil
}

// Adopt makes l go on in the files of future, after future.Inherit(l). Offsets, epochs, producers
// and transactions stay as they are. l's old files are left behind, and future is closed.
func (l *Log) Adopt(future *Log) {
	l.disk, future.disk = future.disk, l.disk
	l.segments, future.segments = future.segments, l.segments
	l.size, future.size = future.size, l.size
	future.Abandon()
}

// Abandon closes the files of a log on disk without writing anything.
func (l *Log) Abandon() {
	for _, s := range l.segments {
		s.close()
	}
	if l.disk != nil {
		l.fail(&StorageError{"use", l.disk.dir, os.ErrClosed})
	}
}
