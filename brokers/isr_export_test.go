package brokers

import (
	"time"

	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The events of isr_stories.go, for the tests that step a Broker without a Node.

func OwnLagTime(tp kafka.TopicPartition, lag time.Duration) Event { return ownLagTime{tp, lag} }

func RetimeBatching(times isrnotify.Options) Event { return retimeBatching{times, new(tracedCalls)} }
