package consumergroup

import (
	"maps"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// progress is how far a member has come toward its target.
type progress struct {
	epoch, previousEpoch int32
	state                memberState
	assigned             assignment
	revoking             assignment // it has been told to give these up, and has not confirmed that
}

// memberState has Kafka's numbers.
type memberState int8

const (
	stable     memberState = iota
	unrevoked              // it must give up partitions before it can enter the next epoch
	unreleased             // it is in the target's epoch, but others still own some of its partitions
)

// assignment has the epoch in which a member got each of its partitions. It is never changed once a member has it.
type assignment map[partition]int32

func (a assignment) has(p partition) bool {
	_, ok := a[p]
	return ok
}

func (a assignment) lacks(p partition) bool { return !a.has(p) }

func (p progress) equal(o progress) bool {
	return p.epoch == o.epoch && p.previousEpoch == o.previousEpoch && p.state == o.state &&
		maps.Equal(p.assigned, o.assigned) && maps.Equal(p.revoking, o.revoking)
}

func (p progress) reconciled(assignmentEpoch int32) bool {
	return p.state == stable && p.epoch == assignmentEpoch
}

// owned yields the partitions that no other member may get.
func (p progress) owned(yield func(partition) bool) {
	for _, a := range []assignment{p.assigned, p.revoking} {
		for owned := range a {
			if !yield(owned) {
				return
			}
		}
	}
}

// reconcile moves a member one step toward its target, and returns it.
func (g *Group) reconcile(now time.Time, m *member, h Heartbeat, resubscribed bool) *member {
	next := m.progress
	switch waits := m.state == unrevoked && h.mayOwn(m.revoking.has); {
	case !waits && !m.reconciled(g.assignmentEpoch):
		next = g.approachTarget(m, h)
	case resubscribed: // it need not wait for a new target to lose the topics that it no longer wants
		next = g.dropUnsubscribed(m, h)
	}
	if next.equal(m.progress) {
		return m
	}
	updated := *m
	updated.progress = next
	g.setRevocationDeadline(now, &updated)
	g.replace(m.id, &updated)
	g.write(g.progressRecord(&updated))
	return &updated
}

func (g *Group) setRevocationDeadline(now time.Time, m *member) {
	m.revokeBy = time.Time{}
	if m.state == unrevoked && m.epoch != staticLeaveEpoch {
		m.revokeBy = now.Add(time.Duration(m.rebalanceTimeoutMS) * time.Millisecond)
		g.dueBy(m.revokeBy)
	}
}

// approachTarget takes away what the target lacks. Once the member has let that go, it enters the target's epoch
// and gets those of its partitions that are free.
func (g *Group) approachTarget(m *member, h Heartbeat) progress {
	subscribed, wanted := g.subscribedIDs(m), map[partition]bool{}
	for _, p := range m.target {
		if subscribed[p.topic] {
			wanted[p] = true
		}
	}
	kept, revoked := m.assigned.split(func(p partition) bool { return wanted[p] })
	if len(revoked) > 0 && h.mayOwn(revoked.has) {
		return progress{epoch: m.epoch, previousEpoch: m.epoch, state: unrevoked, assigned: kept, revoking: revoked}
	}
	next := progress{epoch: g.assignmentEpoch, previousEpoch: m.epoch, state: stable, assigned: kept}
	for p := range wanted {
		switch owner, owned := g.owners[p]; {
		case kept.has(p):
		case owned && owner != m.id:
			next.state = unreleased
		default:
			next.assigned[p] = next.epoch
		}
	}
	return next
}

// dropUnsubscribed takes away the partitions of topics to which the member no longer subscribes.
func (g *Group) dropUnsubscribed(m *member, h Heartbeat) progress {
	subscribed := g.subscribedIDs(m)
	kept, revoked := m.assigned.split(func(p partition) bool { return subscribed[p.topic] })
	next := m.progress
	if len(revoked) == 0 {
		return next
	}
	next.previousEpoch, next.assigned = m.epoch, kept
	maps.Copy(revoked, m.revoking)
	if h.mayOwn(revoked.has) {
		next.state, next.revoking = unrevoked, revoked
	}
	return next
}

func (g *Group) subscribedIDs(m *member) map[kafka.TopicID]bool {
	ids := map[kafka.TopicID]bool{}
	for _, t := range g.topicsOf(m) {
		ids[t.ID] = true
	}
	return ids
}

// split returns two new assignments.
func (a assignment) split(keep func(partition) bool) (kept, rest assignment) {
	kept, rest = assignment{}, assignment{}
	for p, epoch := range a {
		if keep(p) {
			kept[p] = epoch
		} else {
			rest[p] = epoch
		}
	}
	return kept, rest
}
