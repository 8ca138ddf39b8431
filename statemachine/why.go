package statemachine

import (
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// fitness is how well a replica qualifies as leader, in ascending order.
type fitness uint8

const (
	notLive fitness = iota
	shuttingDown
	inOfflineDir
	withoutFolder
	unverified
	abandoned
	liveOutOfSync
	unverifiedInSync // it cannot be elected yet, but prevents an unclean election
	liveInSync
	ledLast // live and in sync, and see Partition.lastLeader
)

var fitnessNames = [...]string{"not live", "shutting down", "in an offline log directory", "has no folder for it", "has not listed its folders",
	"its addition was canceled", "live, not in sync", "in sync, but has not listed its folders", "live, in sync", "live, in sync, the last leader"}

func (c *Context) fitness(p *Partition, id kafka.BrokerID, isr []kafka.BrokerID) fitness {
	switch {
	case !c.Registered(id):
		return notLive
	case c.ShuttingDown(id):
		return shuttingDown
	case c.folderMissing(p, id):
		return withoutFolder
	case c.dirOffline(p, id):
		return inOfflineDir
	case c.Unverified(id) && slices.Contains(isr, id):
		return unverifiedInSync
	case c.Unverified(id):
		return unverified
	case slices.Contains(isr, id):
		return liveInSync
	case slices.Contains(p.Assignment.Adding, id) && slices.Contains(p.Assignment.Removing, id):
		return abandoned // it is about to be deleted, or has been
	}
	return liveOutOfSync
}

// choose returns the first of the fittest candidates under a strategy. If seen is not nil, it is called for each
// candidate that is examined.
func (c *Context) choose(p *Partition, zk kafka.Leadership, s Strategy, seen func(kafka.BrokerID, fitness)) (kafka.BrokerID, fitness) {
	afterOutage := p.hasLastLeader && zk.Leader == kafka.NoLeader && s == OfflineElection
	if afterOutage && slices.Contains(p.Assignment.Replicas, p.lastLeader) && c.fitness(p, p.lastLeader, zk.ISR) == liveInSync {
		if seen != nil {
			seen(p.lastLeader, ledLast)
		}
		return p.lastLeader, liveInSync
	}
	candidates := p.Assignment.Replicas
	if s == ReassignElection {
		candidates = p.Assignment.Target()
	} else if s == PreferredElection && len(candidates) > 0 {
		candidates = candidates[:1]
	}
	leader, best := kafka.NoLeader, notLive
	for _, id := range candidates {
		f := c.fitness(p, id, zk.ISR)
		if seen != nil {
			seen(id, f)
		}
		if f > best {
			leader, best = id, f
		}
		if best == liveInSync {
			break
		}
	}
	return leader, best
}

// Why describes the replicas that Elect examines, in order, such as "2 not live; 3 live, in sync".
// If none is in sync, an unclean election takes the first live one.
func (c *Context) Why(p *Partition, zk kafka.Leadership, s Strategy) string {
	text := make([]byte, 0, 128)
	c.choose(p, zk, s, func(id kafka.BrokerID, f fitness) {
		if len(text) > 0 {
			text = append(text, "; "...)
		}
		text = append(strconv.AppendInt(text, int64(id), 10), ' ')
		text = append(text, fitnessNames[f]...)
	})
	return string(text)
}
