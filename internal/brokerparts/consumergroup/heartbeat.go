package consumergroup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
)

// Heartbeat serves a heartbeat that has passed CheckHeartbeat and has a member id. A refusal changes nothing.
func (g *Group) Heartbeat(now time.Time, h Heartbeat) (*kmsg.ConsumerGroupHeartbeatResponse, *Refusal) {
	if h.MemberEpoch < JoinEpoch {
		return g.leave(h)
	}
	m, refusal := g.sender(h)
	if refusal == nil {
		refusal = g.checkPattern(h.SubscribedTopicRegex)
	}
	if refusal != nil {
		return nil, refusal
	}
	m.sessionEnds = now.Add(g.config.SessionTimeout)
	g.dueBy(m.sessionEnds)
	if h.MemberEpoch == JoinEpoch && m == g.instance(h.InstanceID) {
		m = g.succeed(m, h.MemberID)
	}
	before, matchedAt := m.assigned, g.matchedAt()

	resubscribed := g.subscribe(m, h.applyTo(m.subscription))
	g.assign(now)
	m = g.reconcile(now, g.members[m.id], h, resubscribed)

	resp := h.ResponseKind().(*kmsg.ConsumerGroupHeartbeatResponse)
	resp.MemberID, resp.MemberEpoch, resp.HeartbeatIntervalMillis = &m.id, m.epoch, int32(g.config.HeartbeatInterval.Milliseconds())
	if h.MemberEpoch == JoinEpoch || h.isFull() || !maps.Equal(before, m.assigned) {
		resp.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{}
		for id, numbers := range byTopic(maps.Keys(m.assigned)) {
			resp.Assignment.Topics = append(resp.Assignment.Topics, kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{TopicID: id, Partitions: numbers})
		}
	}
	g.matchPatterns(now, matchedAt, h.MayDescribe) // Kafka does it in the background, so only the next heartbeat sees the result
	return resp, nil
}

// sender returns the member that has sent a heartbeat. For one that joins, that is a new member which is not in
// the group yet, or the static member whose place it takes.
func (g *Group) sender(h Heartbeat) (*member, *Refusal) {
	m, instance := g.members[h.MemberID], g.instance(h.InstanceID)
	if m == nil && instance == nil && len(g.members) >= g.config.MaxSize {
		return nil, Refuse(apierror.GroupMaxSizeReached, "The consumer group has reached its maximum capacity of %d members.", g.config.MaxSize)
	}
	switch {
	case h.MemberEpoch != JoinEpoch:
		m, refusal := g.find(h.MemberID, h.InstanceID)
		if refusal != nil {
			return nil, refusal
		}
		return m, m.checkEpoch(h)
	case instance != nil && instance.epoch != staticLeaveEpoch:
		return nil, Refuse(apierror.UnreleasedInstanceID, "Static member %s with instance id %s cannot join the group because the instance id is owned by %s member.",
			h.MemberID, *h.InstanceID, instance.id)
	case instance != nil:
		return instance, nil
	case m != nil:
		return m, nil
	}
	return newMember(h.MemberID), nil
}

func newMember(id string) *member {
	return &member{id: id, subscription: subscription{rebalanceTimeoutMS: unchangedTimeout}, progress: progress{previousEpoch: -1}}
}

// instance returns the static member with an instance id, or nil.
func (g *Group) instance(id *string) *member {
	if id == nil {
		return nil
	}
	return g.members[g.static[*id]]
}

// find returns a member by its id, which must be that of its instance if one is given.
func (g *Group) find(memberID string, instanceID *string) (*member, *Refusal) {
	switch m := g.instance(instanceID); {
	case instanceID == nil && g.members[memberID] == nil:
		return nil, NoMember(memberID, g.id)
	case instanceID == nil:
		return g.members[memberID], nil
	case m == nil:
		return nil, Refuse(apierror.UnknownMemberID, "Instance id %s is unknown.", *instanceID)
	case m.id != memberID:
		return nil, Refuse(apierror.FencedInstanceID, "Static member %s with instance id %s was fenced by member %s.", memberID, *instanceID, m.id)
	default:
		return m, nil
	}
}

// NoMember says that a group does not know a member.
func NoMember(memberID, group string) *Refusal {
	return Refuse(apierror.UnknownMemberID, "Member %s is not a member of group %s.", memberID, group)
}

// checkEpoch accepts the member's epoch. It also accepts the one before, whose answer may have been lost, if the
// sender owns nothing that it should not.
func (m *member) checkEpoch(h Heartbeat) *Refusal {
	relation := "smaller"
	switch {
	case h.MemberEpoch == m.epoch:
		return nil
	case h.MemberEpoch > m.epoch:
		relation = "greater"
	case h.MemberEpoch == m.previousEpoch && !h.mayOwn(m.assigned.lacks):
		return nil
	}
	return Refuse(apierror.FencedMemberEpoch, "The consumer group member has a %s member epoch (%d) than the one known by the group coordinator (%d). "+
		"The member must abandon all its partitions and rejoin.", relation, h.MemberEpoch, m.epoch)
}

// succeed gives all that a static member has left behind to the next member of its instance.
func (g *Group) succeed(old *member, id string) *member {
	if other := g.members[id]; other != nil && other != old { // its partitions must be assigned again
		g.fence(other.name()+" took over another instance", other)
	}
	g.remove(old)
	m := *old
	m.id, m.epoch, m.previousEpoch, m.hasTarget = id, JoinEpoch, JoinEpoch, true
	g.replace(id, &m)
	g.write(g.subscriptionRecord(&m), g.targetRecord(&m), g.progressRecord(&m))
	return &m
}

// subscribe gives m a subscription, and raises the group's epoch if that or the topics call for another assignment.
// It reports whether m subscribes to other topics than before.
func (g *Group) subscribe(m *member, s subscription) (resubscribed bool) {
	reason := ""
	if known := g.members[m.id] != nil; !known || !s.equal(m.subscription) {
		assignor := g.assignor()
		updated := *m
		updated.subscription = s
		g.replace(m.id, &updated)
		g.write(g.subscriptionRecord(&updated))
		g.dropUnusedPatterns()

		otherNames, otherPattern := !slices.Equal(s.topicNames, m.topicNames), s.pattern != m.pattern
		_, isResolved := g.resolved[s.pattern]
		resubscribed = otherNames || otherPattern
		// A pattern that is new to the group raises the epoch once it has been matched.
		switch otherTopics := otherNames || otherPattern && (isResolved || s.pattern == ""); {
		case otherTopics && !known:
			reason = updated.name() + " joined"
		case otherTopics:
			reason = updated.name() + " changed its subscription"
		case g.assignor() != assignor:
			reason = "the members now prefer the assignor " + g.assignor()
		}
	}
	if reason != "" || g.hashedRevision != g.topics.Revision() {
		g.raiseEpoch(reason)
	}
	return resubscribed
}

// name identifies the member in the reason for an epoch. Its id is random, and says nothing about the client.
func (m *member) name() string { return fmt.Sprintf("member %s of client %q", m.id, m.clientID) }
