package zkhealth

import (
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Trace is what tells a broker that is down from a mistyped id.
type Trace struct {
	Lived       bool // the broker seems to have run; the other fields only matter if not
	Established bool // it has a replica that is neither being added nor deleted
	Unclear     bool // a state that might show that it ran is unreadable, undated, or of a topic that is being deleted
}

// Trace reads partitions until one shows that a broker has run. seen has brokers that are known to have.
func (h *Cluster) Trace(c *zkmeta.Cluster, id kafka.BrokerID, seen []kafka.BrokerID) (found Trace) {
	if h.registered[id] || slices.Contains(seen, id) || c.BrokerConfigs[strconv.Itoa(int(id))] != nil {
		return Trace{Lived: true}
	}
	topics := map[*zkmeta.Topic]bool{} // that have it in a partition with a state
	for i := range c.Topics {
		t := &c.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			leads := id >= 0 && p.Leader() == id
			if leads || slices.Contains(p.State.Payload.ISR, id) {
				return Trace{Lived: true}
			} else if !slices.Contains(p.Replicas, id) {
				continue
			}
			if p.State.Status != zkmeta.Missing {
				topics[t] = true
			}
			original := !slices.Contains(h.Assignment(t, p).Adding, id)
			found.Established = found.Established || original && !t.Deleting
			// A follower that dies leaves only a state that is newer than its topic. A mistyped id is never in the ISR.
			// Added replicas prove nothing: a reassignment rewrites states, and can bring one typo into several topics.
			rewritten := original && p.State.Status == zkmeta.Present && p.State.Stat.Version > 0
			shrunk := rewritten && !t.Deleting && p.State.Stat.Mzxid > t.Stat.Mzxid
			if shrunk || found.Established && len(topics) > 1 {
				return Trace{Lived: true}
			}
			changed := rewritten || original && p.State.Payload.LeaderEpoch > 0
			unread := p.State.Status == zkmeta.Unusable || p.State.Status == zkmeta.Unread
			found.Unclear = found.Unclear || unread || changed && (t.Stat.Mzxid == 0 || t.Deleting)
		}
	}
	return found
}
