package infer

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// The guard against lost disks empties an ISR whose only member has no folder. Until its term ends, it elects that member
// cleanly once the folder is back. In the znodes, this election looks like an unclean one.

// emptiedByGuard reports whether the only member of an ISR has left it although its broker runs. Kafka before 1.1 could
// empty an ISR too, but only when that broker died.
func (c *Cluster) emptiedByGuard(before, after kafka.Leadership) bool {
	return len(before.ISR) == 1 && after.Emptied() && c.brokers[before.ISR[0]].registered
}

// restoresLastMember reports whether a write gives the partition back to the member that the guard has taken out of its ISR.
func (c *Cluster) restoresLastMember(p *partition, after kafka.Leadership, now Stamp) bool {
	if !p.state.Emptied() || after.Recovery != kafka.Recovered {
		return false
	}
	if p.lastISR != nil {
		return after.ControllerEpoch == p.emptiedIn && slices.Contains(p.lastISR, after.Leader)
	}
	// The ISR was empty already when it was first read. The guard learns of a folder only when its broker registers.
	sameDedicatedController := after.ControllerEpoch == p.state.ControllerEpoch && !c.brokers[c.Controller].registered
	joined := c.brokers[after.Leader].joined
	return sameDedicatedController && joined.At.Zxid > p.written.Zxid && joined.justBefore(now)
}
