package brokers

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// report logs a message about one partition. One step may concern all of them, so
// only the first few get a line each, and flushReports counts the rest.
func (b *Broker) report(line *logrus.Entry, level logrus.Level, message string) {
	b.reported = true
	b.repeats.Log(line, level, message)
}

func (b *Broker) flushReports() {
	if b.reported {
		b.reported = false
		b.repeats.Flush(b.log)
	}
}

// about returns a log entry with the fields that name a partition.
func (b *Broker) about(tp kafka.TopicPartition) *logrus.Entry {
	return b.log.WithFields(logrus.Fields{"topic": tp.Topic, "partition": tp.Partition})
}

// debugEnabled reports whether l logs at debug level. It returns true for unknown logger types.
func debugEnabled(l logrus.FieldLogger) bool {
	switch l := l.(type) {
	case *logrus.Logger:
		return l.IsLevelEnabled(logrus.DebugLevel)
	case *logrus.Entry:
		return l.Logger.IsLevelEnabled(logrus.DebugLevel)
	}
	return true
}
