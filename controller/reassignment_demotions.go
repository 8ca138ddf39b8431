package controller

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// A broker leads a partition until a LeaderAndIsr demotes it, or its replica is deleted. Requests that wait in a
// queue are lost with the controller, and the next one writes only to the replicas in the topic znode. So a replica
// stays there until its broker has answered the last request that may have demoted it (adr/0011).
//
// A broker answers its requests in order, so it is enough to count them.
type demotions map[kafka.BrokerID]*leaderRequests

// leaderRequests counts the LeaderAndIsr requests to one registration of a broker.
type leaderRequests struct {
	brokerEpoch    int64
	sent, answered int
	demoting       int       // the number of the last one that may end a leadership
	nextDemotes    bool      // the next one may
	silentSince    time.Time // zero unless a reassignment waits for an answer
}

// demotionWait is how long a reassignment waits for a broker that answers no LeaderAndIsr at all. The partition
// has its new leader meanwhile.
const demotionWait = 10 * time.Second

// demotion identifies a request that may end a leadership. The zero value needs no answer.
type demotion struct {
	brokerEpoch int64
	number      int
}

// leaderRequestsTo returns the counts of a broker, or nil if it is not registered.
func (c *Controller) leaderRequestsTo(id kafka.BrokerID) *leaderRequests {
	b, ok := c.state.Broker(id)
	if !ok {
		return nil
	}
	if r := c.demotions[id]; r == nil || r.brokerEpoch != b.Epoch {
		// The broker may have missed any election before its first request of this term and registration.
		c.demotions[id] = &leaderRequests{brokerEpoch: b.Epoch, nextDemotes: true}
	}
	return c.demotions[id]
}

// expectDemotion notes that the next LeaderAndIsr to a broker may end a leadership.
func (c *Controller) expectDemotion(id kafka.BrokerID) {
	if r := c.leaderRequestsTo(id); r != nil {
		r.nextDemotes = true
	}
}

// expectDemotions is expectDemotion for the leaders that elections replace. Call it before they are committed.
func (c *Controller) expectDemotions(done []statemachine.PartitionChange) {
	for _, ch := range done {
		switch p := ch.Partition; {
		case ch.Leadership == nil || !p.HasLeadership || p.Leader == ch.Leadership.Leader:
		case p.Leader != kafka.NoLeader:
			c.expectDemotion(p.Leader)
		default: // a broker ignores a request that names no leader, so the last leader may still act as one
			for _, id := range ch.Recipients {
				c.expectDemotion(id)
			}
		}
	}
}

// countRequest counts a request that will be answered. Package dispatch withholds topics with illegal names.
func (c *Controller) countRequest(a control.Addressed) {
	q, ok := a.Request.(*control.LeaderAndISRRequest)
	if !ok || !slices.ContainsFunc(q.Partitions, func(p *control.PartitionState) bool { return kafka.ValidTopicName(p.Topic) == "" }) {
		return
	}
	r := c.leaderRequestsTo(a.To)
	r.sent++
	if r.nextDemotes {
		r.demoting, r.nextDemotes = r.sent, false
	}
}

// countAnswer counts the answer to a LeaderAndIsr. A refusal counts too, since waiting would not change it.
func (c *Controller) countAnswer(e events.LeaderAndISRResponse) {
	r := c.leaderRequestsTo(e.Broker)
	if r == nil {
		return
	}
	if q := e.Request; q != nil && q.ControllerEpoch != 0 && (q.ControllerEpoch != c.state.Epoch || q.BrokerEpoch != r.brokerEpoch) {
		return // it has waited in the event queue since an earlier term or registration
	}
	r.answered, r.silentSince = min(r.answered+1, r.sent), time.Time{}
}

// demote makes followers of the leaders that B3 has replaced. Kafka sends them no LeaderAndIsr. The request has the
// assignment from before B2, because a broker refuses one that does not list it.
func (c *Controller) demote(elected []statemachine.PartitionChange, before map[*statemachine.Partition]kafka.ReplicaAssignment, leaders map[*statemachine.Partition]kafka.BrokerID) {
	if c.revision1 {
		return
	}
	for _, ch := range elected {
		p, old := ch.Partition, leaders[ch.Partition]
		if ch.Leadership == nil || !slices.Contains(before[p].Removing, old) || !c.state.OnlineOrShutting(p, old) {
			continue
		}
		entry := c.state.LeaderAndISREntry(p, *ch.Leadership, false)
		entry.ReplicaAssignment = before[p]
		c.outbox.LeaderAndISR(p, []kafka.BrokerID{old}, entry)
		c.expectDemotion(old)
	}
	c.outbox.FlushUnlessHeld()
}

// lastDemotion returns the request that a broker must answer before a topic znode may forget its replica.
func (c *Controller) lastDemotion(id kafka.BrokerID) demotion {
	r := c.leaderRequestsTo(id)
	if r == nil || c.revision1 {
		return demotion{}
	}
	return demotion{r.brokerEpoch, r.demoting}
}

// awaits reports whether a broker's answer is still worth waiting for, and starts the clock if so.
func (c *Controller) awaits(id kafka.BrokerID, d demotion, now time.Time) bool {
	r := c.leaderRequestsTo(id)
	if r == nil || r.brokerEpoch != d.brokerEpoch || r.answered >= min(d.number, r.demoting) {
		return false
	}
	if r.silentSince.IsZero() {
		r.silentSince = now
	}
	if now.Sub(r.silentSince) < demotionWait {
		return true
	}
	c.log.WithField("broker", id).WithField("waited", demotionWait.String()).
		WithField("remedy", "check that the broker runs and that this controller can reach it; until it answers, it may accept writes with acks=1 that are lost").
		Warn("broker has not confirmed that it no longer leads; reassignments end without its answer")
	r.demoting, r.silentSince = 0, time.Time{}
	return false
}

// unanswered reports whether any request that may end a leadership is on its way.
func (d demotions) unanswered() bool {
	for _, r := range d {
		if r.answered < r.demoting {
			return true
		}
	}
	return false
}

// nextDeadline returns the time until the first wait for a broker ends, and whether there is one.
func (d demotions) nextDeadline(now time.Time) (wait time.Duration, ok bool) {
	wait = demotionWait
	for _, r := range d {
		if left := r.silentSince.Add(demotionWait).Sub(now); !r.silentSince.IsZero() && left > 0 {
			wait, ok = min(wait, left), true
		}
	}
	return wait, ok
}
