package controller

import (
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// diffBrokers compares a listing of /brokers/ids with the known brokers (spec/controller.md §7.3). unreadable has
// the czxids of the registrations that could not be decoded.
func diffBrokers(c *statemachine.Context, listed []kafka.Broker, unreadable map[kafka.BrokerID]int64) (added, bounced, dead []kafka.Broker) {
	seen := map[kafka.BrokerID]bool{}
	for _, b := range listed {
		seen[b.ID] = true
		known, ok := c.Broker(b.ID)
		switch {
		case !ok:
			added = append(added, b)
		case b.Epoch > known.Epoch:
			bounced = append(bounced, b)
		}
	}
	for _, b := range c.Brokers() {
		// A known registration that only became unreadable is the same broker still.
		if czxid, ok := unreadable[b.ID]; ok && czxid <= b.Epoch {
			continue
		}
		if !seen[b.ID] {
			dead = append(dead, b)
		}
	}
	return added, bounced, dead
}
