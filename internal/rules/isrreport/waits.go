package isrreport

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Waits is what a broker is waiting for at one moment. It is not part of the event log.
type Waits struct {
	At         time.Time
	Skew       time.Duration // of the broker's clock, by which it notes all other times
	LagTime    time.Duration // replica.lag.time.max.ms
	WritesISRs bool          // itself, instead of asking the controller
	Batch      Clocks

	Partitions map[kafka.TopicPartition]PartitionWaits // without the zero values
}

// PartitionWaits is what the leader of a partition is waiting for.
type PartitionWaits struct {
	Writes   int64            // with acks=all, that the high watermark has not reached
	Proposed []kafka.BrokerID // an ISR that is unconfirmed
	LagTime  time.Duration    // if the partition has its own
}
