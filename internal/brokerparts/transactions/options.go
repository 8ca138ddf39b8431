package transactions

import (
	"cmp"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Config holds Kafka's settings for transactions. A value below 1 selects the default named beside it.
type Config struct {
	MaxTimeout   time.Duration // transaction.max.timeout.ms: 15 min
	IDExpiration time.Duration // transactional.id.expiration.ms: 7 days
	AbortCheck   time.Duration // transaction.abort.timed.out.transaction.cleanup.interval.ms: 10 s
	ExpiryCheck  time.Duration // transaction.remove.expired.transaction.cleanup.interval.ms: 1 h
	// NoVerification is transaction.partition.verification.enable=false.
	NoVerification bool
	// OffsetsPartitions is offsets.topic.num.partitions: 50. Producers announce offsets before that
	// topic exists.
	OffsetsPartitions int32
}

func (c Config) withDefaults() Config {
	c.MaxTimeout = cmp.Or(max(c.MaxTimeout, 0), 15*time.Minute)
	c.IDExpiration = cmp.Or(max(c.IDExpiration, 0), 7*24*time.Hour)
	c.AbortCheck = cmp.Or(max(c.AbortCheck, 0), 10*time.Second)
	c.ExpiryCheck = cmp.Or(max(c.ExpiryCheck, 0), time.Hour)
	return c
}

// Broker is what a Coordinator needs to know of the broker that it runs in. No method may block or
// call the Coordinator.
type Broker interface {
	// Partitions returns how many partitions a topic has, or 0 if the broker knows none.
	Partitions(topic string) int32
	// Leader returns the live leader of a partition or kafka.NoLeader, and whether the partition is known.
	Leader(kafka.TopicPartition) (leader kafka.BrokerID, known bool)
	// OffsetsPartition returns the partition of the offsets topic that stores a group.
	OffsetsPartition(group string) int32
	// MaxBatchBytes returns max.message.bytes of the state topic, or 0 if there is no limit.
	MaxBatchBytes() int
	// Wall returns the time that records carry.
	Wall(now time.Time) time.Time
	// Unkind reports whether zkc.unkind is set: no request waits for a busy id, and markers are sent late.
	Unkind() bool
	// Begun reports that a producer's transaction is about to be opened.
	Begun(producerID int64)
	// Decided reports a transaction whose markers are about to be sent. It must not keep m.Partitions.
	Decided(m Marker)
	// Warn reports something about a transactional id that an operator should know.
	Warn(id, message string, err error)
}
