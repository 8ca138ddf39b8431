package brokers

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// At its start, a broker loads the logs that its directories hold.

// load opens what the log directories hold. A directory with a log that cannot
// be opened is offline as a whole.
func (m *logManager) load() error {
	dirs := m.logOpts.Dirs
	if len(dirs) == 0 {
		return nil
	}
	m.byPartition = map[kafka.TopicPartition]*stored{}
	m.perDir, m.deadDirs = make([]int, len(dirs)), make([]bool, len(dirs))
	m.unusable = nil
	var unfinished []foundLog
	for i, dir := range dirs {
		found, err := m.loadDir(i, dir)
		if twice, ok := errors.AsType[*TwiceError](err); ok {
			return twice
		} else if err != nil {
			m.unusableDir(i, err)
		}
		unfinished = append(unfinished, found...)
	}
	m.resumeMoves(unfinished)
	if len(m.unusable) == len(dirs) {
		return errors.Join(m.unusable...)
	}
	return nil
}

// unusableDir takes a directory offline at startup.
func (m *logManager) unusableDir(i int, err error) {
	m.deadDirs[i] = true
	maps.DeleteFunc(m.byPartition, func(_ kafka.TopicPartition, st *stored) bool { return st.dir == i })
	m.stopMovesTo(i)
	m.unusable = append(m.unusable, fmt.Errorf("log directory %s: %w", m.dirs()[i], err))
	m.logger.WithField("dir", m.dirs()[i]).WithError(err).Error("log directory cannot be used")
}

// canWrite detects a read-only directory at startup by opening the file that real brokers lock.
func canWrite(dir string) error {
	f, err := os.OpenFile(filepath.Join(dir, ".lock"), os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	return filelock.Close(f)
}

// checkpoints holds the checkpoint files of one log directory.
type checkpoints struct {
	highWatermarks, recoveryPoints, starts map[kafka.TopicPartition]int64
}

func readCheckpoints(dir string) (c checkpoints, err error) {
	if c.highWatermarks, err = commitlog.ReadOffsets(filepath.Join(dir, commitlog.HighWatermarkFile)); err != nil {
		return c, err
	}
	if c.recoveryPoints, err = commitlog.ReadOffsets(filepath.Join(dir, commitlog.RecoveryPointFile)); err != nil {
		return c, err
	}
	c.starts, err = commitlog.ReadOffsets(filepath.Join(dir, commitlog.LogStartOffsetFile))
	return c, err
}

// options returns o with what is needed to open tp's log.
func (c checkpoints) options(tp kafka.TopicPartition, o commitlog.Options) commitlog.Options {
	o.RecoveryPoint, o.LogStartOffset = c.recoveryPoints[tp], c.starts[tp]
	return o
}

// loadDir opens the logs of a directory, except those of unfinished moves, which it returns.
func (m *logManager) loadDir(i int, dir string) (unfinished []foundLog, _ error) {
	if err := platform.CheckDataFolder("a log directory", "keep the records in memory"); err != nil {
		return nil, err
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	points, err := readCheckpoints(dir)
	if err != nil {
		return nil, err
	}
	if err := canWrite(dir); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	if err := dropMarks(dir, cleanShutdownFile, cleanerFile); err != nil { // before any log is touched
		return nil, err
	}
	for _, e := range entries {
		if !e.IsDir() || e.Name() == metadataLogFolder {
			continue
		}
		if deleted, err := finishDeletion(dir, e.Name()); deleted {
			if err != nil {
				return nil, err
			}
			continue
		}
		tp, future, ok := parseFolder(e.Name())
		if !ok {
			continue
		}
		path := filepath.Join(dir, e.Name())
		if _, err := os.Stat(filepath.Join(path, replacedFile)); future || err == nil {
			unfinished = append(unfinished, foundLog{tp: tp, dir: i, path: path, replaced: !future, points: points})
		} else if err := m.loadLog(i, tp, points); err != nil {
			return nil, err
		}
	}
	// The recovery points become stale once logs are truncated or recreated, so after a crash
	// every batch must be checked.
	return unfinished, dropMarks(dir, commitlog.RecoveryPointFile)
}

func (m *logManager) loadLog(dir int, tp kafka.TopicPartition, points checkpoints) (err error) {
	if other := m.byPartition[tp]; other != nil {
		return &TwiceError{Partition: tp, Dirs: [2]string{m.dirs()[other.dir], m.dirs()[dir]}}
	}
	path := filepath.Join(m.dirs()[dir], tp.String())
	st := &stored{tp: tp, dir: dir, checkpoint: points.highWatermarks[tp]}
	if st.log, err = commitlog.Open(path, points.options(tp, m.configs.base().log())); err == nil {
		st.id, err = readTopicID(path)
	}
	if err != nil {
		return err
	}
	m.byPartition[tp] = st
	m.perDir[dir]++
	return nil
}
