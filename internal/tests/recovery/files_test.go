package recovery

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file makes the files of emulated brokers in virtual time look like Kafka's.

// stamp gives the virtual time to the files that some brokers have written since the last call. No two
// brokers save their checkpoints at the same moment.
func (s *site) stamp(brokers ...kafka.BrokerID) {
	synctest.Wait()
	s.noteRecoveryPoints(brokers...)
	for _, id := range brokers {
		for _, name := range s.datedFiles(id) {
			info, err := os.Stat(name)
			s.must(err)
			now := time.Now()
			if info.ModTime().Year() == now.Year() { // virtual time is decades before the system's
				continue
			}
			if filepath.Base(name) == commitlog.HighWatermarkFile {
				s.unlistStrays(id)
				now = now.Add(time.Duration(id) * time.Millisecond)
			}
			if tp, err := kafka.ParseTopicPartition(filepath.Base(name)); err == nil && !s.strays[id][tp].IsZero() {
				now = s.strays[id][tp] // Kafka would not touch its empty segment
			}
			s.must(os.Chtimes(name, now, now))
		}
	}
}

// datedFiles returns those whose times a scan reads. Only emulated brokers leave a folder without a segment.
func (s *site) datedFiles(id kafka.BrokerID) []string {
	names := s.glob(s.logDir(id), "*-offset-checkpoint")
	for _, dir := range s.folders(id) {
		if segments := s.glob(dir, "*.log"); len(segments) > 0 {
			names = append(names, segments...)
		} else {
			names = append(names, dir)
		}
	}
	return names
}

// noteStrays remembers the folders that are not assigned to a broker. When it starts, that is all of which
// it will not hear. Later, it can only hear of some.
func (s *site) noteStrays(id kafka.BrokerID, starts bool) {
	assigned := s.assignments()
	if starts {
		s.strays[id] = map[kafka.TopicPartition]time.Time{}
		for _, name := range s.glob(s.logDir(id), "*") {
			if tp, err := kafka.ParseTopicPartition(filepath.Base(name)); err == nil {
				info, err := os.Stat(name)
				s.must(err)
				s.strays[id][tp] = info.ModTime()
			}
		}
	}
	maps.DeleteFunc(s.strays[id], func(tp kafka.TopicPartition, _ time.Time) bool { return slices.Contains(assigned[tp], id) })
}

// unlistStrays removes the high watermarks that Kafka would not have saved.
func (s *site) unlistStrays(id kafka.BrokerID) {
	if len(s.strays[id]) == 0 {
		return
	}
	name := filepath.Join(s.logDir(id), commitlog.HighWatermarkFile)
	marks, err := commitlog.ReadOffsets(name)
	s.must(err)
	for tp := range s.strays[id] {
		delete(marks, tp)
	}
	s.must(commitlog.WriteOffsets(name, marks))
}

// settle is stamp for the brokers that run, while ZooKeeper does.
func (s *site) settle() {
	for _, id := range s.live() {
		s.noteStrays(id, false)
	}
	s.stamp(s.live()...)
}

// recoveryPoints follows the times at which Kafka would save that checkpoint: at the start, on a schedule, and when it
// removes or truncates a log. Emulated brokers save it only when they shut down.
type recoveryPoints struct {
	saved, due time.Time
	folders    []string
	truncated  atomic.Bool
}

// Format reads the broker's log, which is the only trace of a truncation.
func (p *recoveryPoints) Format(line *logrus.Entry) ([]byte, error) {
	if strings.Contains(line.Message, "truncated") || strings.Contains(line.Message, "restarting the log") {
		p.truncated.Store(true)
	}
	return nil, nil
}

const firstRecoveryPoints, recoveryPointInterval = 30 * time.Second, time.Minute

func (s *site) folders(id kafka.BrokerID) []string { return s.glob(s.logDir(id), "*-[0-9]") }

// noteRecoveryPoints looks for what some running brokers have done since the last call.
func (s *site) noteRecoveryPoints(brokers ...kafka.BrokerID) {
	for _, id := range brokers {
		p, now, folders := s.points[id], time.Now(), s.folders(id)
		if p.truncated.Swap(false) {
			p.saved = now
		}
		for ; p.due.Before(now); p.due = p.due.Add(recoveryPointInterval) {
			p.saved = now
		}
		for _, dir := range p.folders {
			if tp, err := kafka.ParseTopicPartition(filepath.Base(dir)); err == nil && !slices.Contains(folders, dir) {
				p.saved, s.removedAt[tp.Topic] = now, now
			}
		}
		p.folders = folders
	}
}

// saveRecoveryPoints writes a broker's checkpoint for its scan, and returns the file. No log was flushed.
func (s *site) saveRecoveryPoints(id kafka.BrokerID) string {
	name := filepath.Join(s.logDir(id), commitlog.RecoveryPointFile)
	s.must(commitlog.WriteOffsets(name, nil))
	s.must(os.Chtimes(name, s.points[id].saved, s.points[id].saved))
	return name
}
