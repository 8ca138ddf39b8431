package consumergroup

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// leave serves a heartbeat with one of the two epochs that say so.
func (g *Group) leave(h Heartbeat) (*kmsg.ConsumerGroupHeartbeatResponse, *Refusal) {
	m, refusal := g.find(h.MemberID, h.InstanceID)
	if refusal != nil {
		return nil, refusal
	}
	if h.MemberEpoch == staticLeaveEpoch {
		g.reserve(m)
	} else {
		g.fence(m.name()+" left", m)
	}
	resp := h.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	resp.MemberID, resp.MemberEpoch = &m.id, h.MemberEpoch
	return resp, nil
}

// reserve keeps a static member's partitions for its instance, until the session ends.
func (g *Group) reserve(m *member) {
	gone := *m
	gone.epoch, gone.revoking, gone.revokeBy = staticLeaveEpoch, nil, time.Time{}
	gone.assigned = assignment{}
	for p := range m.assigned {
		gone.assigned[p] = JoinEpoch // the next member of the instance has them from its start
	}
	g.replace(m.id, &gone)
	g.write(g.progressRecord(&gone))
}

// Remove takes members out of the group at another's request, and returns a code for each. An empty member id
// stands for whichever member has the instance id. by names who has asked.
func (g *Group) Remove(members []kmsg.LeaveGroupRequestMember, by string) []kafka.ErrorCode {
	codes := make([]kafka.ErrorCode, len(members))
	var found []*member
	for i, named := range members {
		if m := g.instance(named.InstanceID); m != nil && named.MemberID == "" {
			named.MemberID = m.id
		}
		if m, refusal := g.find(named.MemberID, named.InstanceID); refusal != nil {
			codes[i] = refusal.Code
		} else {
			found = append(found, m)
		}
	}
	if len(found) > 0 {
		g.fence(by+" removed "+found[0].name(), found...)
	}
	return codes
}

const (
	// expiryRetry is how much later a deadline is due again if the log refuses the member's removal.
	expiryRetry = 500 * time.Millisecond
	// expiryBytes keeps the removal of many members within the size of a batch.
	expiryBytes = 64 << 10
)

// Expire removes members whose session has ended, or that have not given up partitions in time. If they are
// many, Deadline is still due afterwards.
func (g *Group) Expire(now time.Time) {
	for _, m := range g.sortedMembers() {
		switch {
		case !m.revokeBy.IsZero() && !m.revokeBy.After(now):
			m.revokeBy = now.Add(expiryRetry)
			m.sessionEnds = later(m.sessionEnds, m.revokeBy)
			g.fence(m.name()+" did not give up its partitions in time", m)
		case !m.sessionEnds.After(now):
			m.sessionEnds = now.Add(expiryRetry)
			g.fence(m.name()+" sent no heartbeat in time", m)
		}
		if g.change.size > expiryBytes {
			return
		}
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

// Deadline returns when Expire is next due, or the zero time.
func (g *Group) Deadline() (at time.Time) {
	for _, m := range g.members {
		at = earlier(at, earlier(m.sessionEnds, m.revokeBy))
	}
	return at
}

// fence removes members, and frees their partitions.
func (g *Group) fence(reason string, members ...*member) {
	for _, m := range members {
		if g.members[m.id] != nil { // a request may name it twice
			g.remove(m)
		}
	}
	g.dropUnusedPatterns()
	g.raiseEpoch(reason)
	if len(g.members) == 0 {
		g.assignmentEpoch, g.assignedAt = g.epoch, 0
		g.write(g.assignmentEpochRecord())
	}
}

func (g *Group) remove(m *member) {
	g.replace(m.id, nil)
	g.write(g.tombstone(progressKey, m.id), g.tombstone(targetKey, m.id), g.tombstone(subscriptionKey, m.id))
}
