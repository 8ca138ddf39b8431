package recovery

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file makes the files of emulated brokers in virtual time look like Kafka's.

// stamp gives the virtual time to the files that some brokers have written since the last call. No two
// brokers save their checkpoints at the same moment.
func (s *site) stamp(brokers ...kafka.BrokerID) {
	synctest.Wait()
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
	for _, dir := range s.glob(s.logDir(id), "*-[0-9]") {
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
