package remedies

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file has the operator who reads the log of "run", and does what keeps the records of the partitions that stay offline.

var (
	// The rest of a remedy is for those who do not want the records.
	givesRecordsUp = regexp.MustCompile(`[;.] ([Tt]o start empty|If no record is worth keeping)`)

	logSaysMount = regexp.MustCompile(`\bmount`)
	logSaysStart = regexp.MustCompile(`\b(start|bring) brokers? [\d, and]+`)
	commandInLog = regexp.MustCompile(`zkcontroller elect [^;,]*`)
)

// followLog follows the latest remedy for each partition that still has no leader, until there are no new ones.
func (s *shift) followLog() {
	for s.run != nil {
		waits := slicesx.Filter(s.run.readWarnings(), func(e *logrus.Entry) bool { return strings.HasPrefix(e.Message, "partitions stay offline") })
		if waits == nil {
			return
		}
		var read []kafka.TopicPartition
		for _, e := range slices.Backward(waits) {
			named := partitionsIn(fmt.Sprint(e.Data["partitions"]))
			s.followLine(e, slicesx.Filter(named, func(tp kafka.TopicPartition) bool { return !slices.Contains(read, tp) }))
			read = append(read, named...)
		}
	}
}

func (s *shift) followLine(e *logrus.Entry, named []kafka.TopicPartition) {
	offline := func() []kafka.TopicPartition {
		return slicesx.Filter(named, func(tp kafka.TopicPartition) bool { return s.leaderOf(tp) == kafka.NoLeader })
	}
	if offline() == nil {
		return
	}
	s.tell("the log: %s", lineOf(e))
	remedy := givesRecordsUp.Split(fmt.Sprint(e.Data["remedy"]), 2)[0]
	if !s.reviveAsLogged(e.Data["broker"].(kafka.BrokerID), remedy) {
		return
	}
	if command := commandInLog.FindString(remedy); command != "" && len(s.live()) > 0 {
		for _, tp := range offline() { // "likewise for the other partitions"
			line := strings.ReplaceAll(partitionName.ReplaceAllString(command, tp.String()), "HOST:PORT", addressOf(s.live()[0]))
			if s.typeIn(line, s.dir) != 0 {
				s.fail(failedCommand, "the log's %s", line)
			}
		}
	}
	s.steps++
	s.settle()
	s.checkKept("the log's remedy")
	_ = s.clientsWrite()
}

// reviveAsLogged brings back the disks and brokers that a remedy names. It reports whether the rest of the remedy applies.
func (s *shift) reviveAsLogged(empty kafka.BrokerID, remedy string) bool {
	dir, failed := s.badDirs[empty]
	repairs := failed && !dir.lost && strings.Contains(remedy, dir.path)
	mounts := s.unmounted[empty] && logSaysMount.MatchString(remedy)
	if repairs || mounts {
		s.shutDown(empty)
		s.repairLogDir(empty)
		s.mount(empty)
		s.boot(empty)
		return true
	}
	awaited := brokersIn(logSaysStart.FindString(remedy))
	if len(slicesx.Filter(awaited, s.exists)) < len(awaited) {
		return false
	}
	s.boot(awaited...)
	return true
}
