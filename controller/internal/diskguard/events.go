package diskguard

import "github.com/zkcontroller/zkcontroller/internal/messages/events"

// The events that this package queues. Event logs store the names of their types, so aliases export them.
type (
	DisksDescribed = disksDescribed
	DisksOverdue   = disksOverdue
)

// disksDescribed is the event of an answer for which the controller has not waited.
type disksDescribed struct{}

func (disksDescribed) Kind() events.Kind { return events.BrokerChangeKind }
func (disksDescribed) Name() string      { return "DisksDescribed" }

// disksOverdue is the timer event after which unverified brokers are reported.
type disksOverdue struct{}

func (disksOverdue) Kind() events.Kind { return events.BrokerChangeKind }
func (disksOverdue) Name() string      { return "DisksOverdue" }
