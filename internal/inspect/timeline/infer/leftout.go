package infer

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// leftOutFollower reports whether a write looks like the leader epoch with which our controller answers a proposal of a
// follower that is unregistered or shutting down.
func (c *Cluster) leftOutFollower(tp kafka.TopicPartition, p *partition, d *controller.Decision, now Stamp) bool {
	isNextWrite := d.After.ZKVersion == d.Before.ZKVersion+1 && d.After.LeaderEpoch == d.Before.LeaderEpoch+1
	keepsMembers := d.After.Leader >= 0 && d.After.Leader == d.Before.Leader && slices.Equal(d.After.ISR, d.Before.ISR)
	if !isNextWrite || !keepsMembers || c.reassignmentIsDue(tp, p, d.After.ISR, now) {
		return false
	}
	// No znode shows a controlled shutdown, but it has just taken its broker out of the ISR.
	mayBeStopping := now.Millis-p.written.Millis <= reactionMillis
	return slices.ContainsFunc(kafka.Without(p.Replicas, d.After.ISR), func(id kafka.BrokerID) bool {
		return mayBeStopping || !c.brokers[id].registered
	})
}

// reassignmentIsDue reports whether a reassignment may begin, resume or end now. Each of those raises the leader epoch too.
func (c *Cluster) reassignmentIsDue(tp kafka.TopicPartition, p *partition, isr []kafka.BrokerID, now Stamp) bool {
	request, listed := c.moving[tp]
	if max(p.reassigned.Zxid, request.At.Zxid) > p.written.Zxid {
		return true
	}
	if !p.Reassigning() {
		return listed // before 2.4, only the request has the target
	}
	justJoined := func(id kafka.BrokerID) bool { return c.brokers[id].joined.justBefore(now) }
	resumes := c.Elected.justBefore(now) || slices.ContainsFunc(p.Replicas, justJoined)
	ends := len(kafka.Without(p.Target(), isr)) == 0
	return resumes || ends
}
