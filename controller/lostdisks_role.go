package controller

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The guard ends with the role, so the controller must not give that up while the guard is needed. It is needed for a
// partition with several replicas if nobody is known to lead it and a registered member of its ISR may be empty. A
// successor would let that member lead, and the others would truncate their logs to match.

// noteOutdatedLeader remembers a leader that has registered again since its partition's state was written. Only a
// failover finds one: within a term, the end of a registration ends its leaderships.
func (c *Controller) noteOutdatedLeader(p *statemachine.Partition, state zkpaths.Stat) {
	if c.state.Unverified(p.Leader) && state.Mzxid < c.diskGuard.epochs[p.Leader] {
		c.diskGuard.outdated[p] = true
	}
}

// hasSoundLeader reports whether p's leader has its folder, or was elected since it registered.
func (c *Controller) hasSoundLeader(p *statemachine.Partition) bool {
	if !c.state.OnlineOrShutting(p, p.Leader) {
		return false
	}
	leader, _ := c.state.Broker(p.Leader)
	returned := leader.Epoch != c.diskGuard.epochs[leader.ID] // while its failure waits for a witness
	return !c.state.Unverified(leader.ID) || !returned && !c.diskGuard.outdated[p]
}

// doubtfulMembers returns, for each broker that makes the guard needed, one partition for which it does.
func (c *Controller) doubtfulMembers() (members []decide.DoubtfulMember) {
	if len(c.state.MissingFolders()) == 0 && !slices.ContainsFunc(c.state.BrokerIDs(), c.state.Unverified) {
		return nil
	}
	listed := map[kafka.BrokerID]bool{}
	c.state.EachPartition(func(p *statemachine.Partition) {
		if len(p.Assignment.Replicas) < 2 || c.state.Queued(p.TopicPartition.Topic) || c.hasSoundLeader(p) {
			return
		}
		for _, id := range p.ISR {
			if !listed[id] && c.state.Registered(id) && c.state.Withheld(p, id) {
				listed[id] = true
				members = append(members, decide.DoubtfulMember{Broker: id, Partition: p.TopicPartition, Empty: !c.state.Unverified(id)})
			}
		}
	})
	return members
}
