package cluster

import (
	"cmp"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/replay"
	"github.com/zkcontroller/zkcontroller/internal/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// ringFor returns the ring of recent events for a process, or nil if it has no admin port to show them on.
func ringFor(admin string) *timeline.Ring {
	if admin == "" {
		return nil
	}
	return timeline.NewRing()
}

// brokersRing returns the ring that brokers share with the controllers of their process, or nil.
func brokersRing(o BrokersOptions) *timeline.Ring {
	if o.Beside != nil {
		o.ring = o.Beside.o.ring
	}
	return cmp.Or(o.ring, ringFor(o.Admin))
}

// feedRing makes the controller report to the ring, if there is one, under the same run as in its record.
func (p *process) feedRing(record *recordFile) {
	if p.o.ring != nil {
		p.decisions = p.o.ring.Observer(cmp.Or(record.run, newRunID()), p.o.Rules.ID, func() []kafka.Broker { return p.controller.State().Brokers() })
	}
}

// isrChangesTo returns a callback that adds ISR changes to ring and then calls next. Both may be nil.
func isrChangesTo(ring *timeline.Ring, self kafka.BrokerID, next func(kafka.TopicPartition, brokers.ISRChange)) func(kafka.TopicPartition, brokers.ISRChange) {
	if ring == nil {
		return next
	}
	return func(tp kafka.TopicPartition, c brokers.ISRChange) {
		ring.ISRChanged(replay.ISRChange{Time: time.UnixMilli(c.At), Broker: self, Topic: tp.Topic, Partition: tp.Partition, From: c.From, To: c.To, Cause: c.Cause})
		if next != nil {
			next(tp, c)
		}
	}
}
