package cluster

import (
	"cmp"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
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
func (p *controllerNode) feedRing(record *recordFile) {
	if p.o.ring != nil {
		p.decisions = p.o.ring.Observer(cmp.Or(record.run, newRunID()), p.o.Rules.ID, func() []kafka.Broker { return p.controller.State().Brokers() })
		p.decisions.Protocol = p.o.Rules.Version.String()
	}
}
