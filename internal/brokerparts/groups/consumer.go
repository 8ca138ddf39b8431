package groups

import (
	"crypto/sha256"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// This file has the requests of the consumer protocol (KIP-848), whose rules are in package consumergroup. A group
// changes its protocol only while it has no members, as with group.consumer.migration.policy=disabled.

var consumerStates = map[consumergroup.State]State{consumergroup.Empty: Empty, consumergroup.Assigning: Assigning,
	consumergroup.Reconciling: Reconciling, consumergroup.Stable: Stable}

func (c *Coordinator) handleConsumerHeartbeat(now time.Time, r Request, req consumergroup.Authorized) {
	p, refusal := c.admitHeartbeat(req.ConsumerGroupHeartbeatRequest)
	if refusal != nil {
		r.Reply(refusal.Answer(req))
		return
	}
	h := consumergroup.Heartbeat{Authorized: req, ClientID: r.ClientID, ClientHost: "/" + r.ClientHost}
	if h.MemberID == "" && h.MemberEpoch == consumergroup.JoinEpoch { // version 0
		h.ConsumerGroupHeartbeatRequest = new(*req.ConsumerGroupHeartbeatRequest)
		h.MemberID = c.newConsumerID()
	}
	g := p.groups[req.Group]
	converts := g == nil || g.consumer == nil
	var consumer *consumerGroup
	if converts {
		consumer = &consumerGroup{Group: consumergroup.New(req.Group, c.consumer, c.topics)}
	} else {
		consumer = g.consumer
	}
	resp, refusal := consumer.Heartbeat(now, h)
	if refusal != nil {
		r.Reply(refusal.Answer(req))
		return
	}
	var first *conversion
	if converts {
		g, first = c.useConsumerProtocol(now, p, req.Group, consumer)
	}
	c.writeChange(now, g, first, func(code kafka.ErrorCode) {
		if code != kafka.NoError {
			resp = (&consumergroup.Refusal{Code: code}).Answer(req)
		}
		r.Reply(resp)
	})
}

// newConsumerID returns a member id in Kafka's form, which is that of a topic id.
func (c *Coordinator) newConsumerID() string {
	random := sha256.Sum256([]byte(c.o.MemberID()))
	return kafka.TopicID(random[:16]).String()
}

// admitHeartbeat returns the partition of the heartbeat's group, if that uses the consumer protocol or may begin to.
func (c *Coordinator) admitHeartbeat(req *kmsg.ConsumerGroupHeartbeatRequest) (*partition, *consumergroup.Refusal) {
	if c.consumer == nil {
		return nil, &consumergroup.Refusal{Code: kafka.UnsupportedVersion}
	}
	if refusal := c.consumer.CheckHeartbeat(req); refusal != nil {
		return nil, refusal
	}
	p, code := c.find(req.Group, false)
	if code != kafka.NoError {
		return nil, &consumergroup.Refusal{Code: code}
	}
	joins := req.MemberEpoch == consumergroup.JoinEpoch
	switch g := p.groups[req.Group]; {
	case g != nil && g.consumer != nil, joins && (g == nil || g.state == Empty):
		return p, nil
	case joins:
		return nil, consumergroup.Refuse(apierror.GroupIDNotFound, "Cannot upgrade classic group %s to consumer group because online upgrade is disabled.", req.Group)
	case c.consumer.AfterReset:
		return nil, consumergroup.NoMember(req.MemberID, req.Group)
	case g == nil && req.MemberEpoch > consumergroup.JoinEpoch:
		return nil, consumergroup.Refuse(apierror.GroupIDNotFound, "Consumer group %s not found.", req.Group)
	default:
		return nil, noConsumerGroup(g, req.Group)
	}
}

// noConsumerGroup says that g, which may be nil, does not use the consumer protocol.
func noConsumerGroup(g *group, id string) *consumergroup.Refusal {
	if g == nil {
		return consumergroup.Refuse(apierror.GroupIDNotFound, "Group %s not found.", id)
	}
	return consumergroup.Refuse(apierror.GroupIDNotFound, "Group %s is not a consumer group.", id)
}

// conversion is what a group's first change in the consumer protocol must also write, or else undo.
type conversion struct {
	records []record
	undo    func()
}

// useConsumerProtocol gives consumer to a new group, or to a classic one without members.
func (c *Coordinator) useConsumerProtocol(now time.Time, p *partition, id string, consumer *consumerGroup) (*group, *conversion) {
	g := p.groups[id]
	if g == nil {
		g = c.newGroup(now, p, id)
		g.consumer = consumer
		return g, &conversion{undo: func() {
			delete(p.groups, id)
			c.due.remove(g)
		}}
	}
	classic := g.classicGroup
	g.classicGroup, g.consumer = newClassicGroup(), consumer
	return g, &conversion{records: []record{{key: groupKey(id)}}, undo: func() {
		g.classicGroup, g.consumer = classic, nil
		c.scheduleBy(g, now) // its pending members have deadlines
	}}
}

// useClassicProtocol prepares a group for a JoinGroup, or refuses the request and returns false.
func (c *Coordinator) useClassicProtocol(now time.Time, g *group, j joinRequest) bool {
	switch {
	case g.consumer == nil:
		return true
	case g.consumer.Size() > 0:
		j.reply(joinError("", apierror.InconsistentGroupProtocol))
		return false
	case j.memberID != "":
		j.reply(joinError(j.memberID, apierror.UnknownMemberID))
		return false
	}
	c.append(now, g.partition, acksNone, ownRecords(g.consumer.Tombstones()), nil)
	g.consumer, g.since = nil, now.UnixMilli()
	return true
}

// removeConsumers serves LeaveGroup, with which admin clients remove members of either protocol.
func (c *Coordinator) removeConsumers(now time.Time, r Request, g *group, members []kmsg.LeaveGroupRequestMember, resp *kmsg.LeaveGroupResponse) {
	codes := g.consumer.Remove(members, "LeaveGroup")
	c.writeChange(now, g, nil, func(code kafka.ErrorCode) {
		switch {
		case code != kafka.NoError:
			resp.ErrorCode = int16(code)
		case resp.Version < 3:
			resp.ErrorCode = int16(codes[0])
		default:
			for i, m := range members {
				resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: int16(codes[i])})
			}
		}
		r.Reply(resp)
	})
}

// expireConsumers is runDeadlines for the consumer protocol.
func (c *Coordinator) expireConsumers(now time.Time, g *group) {
	g.consumer.Expire(now)
	c.writeChange(now, g, nil, nil)
	next := g.consumer.Deadline()
	if !next.IsZero() && !next.After(now) {
		next = now.Add(time.Millisecond) // the log must first take or refuse this change
	}
	c.due.set(g, next)
}

func (c *Coordinator) handleConsumerDescribe(r Request, req *kmsg.ConsumerGroupDescribeRequest) {
	resp := req.ResponseKind().(*kmsg.ConsumerGroupDescribeResponse)
	for _, id := range req.Groups {
		d := c.describeConsumers(id)
		d.AuthorizedOperations = math.MinInt32 // not asked for
		if req.IncludeAuthorizedOperations && d.ErrorCode == 0 {
			d.AuthorizedOperations = allOperations
		}
		resp.Groups = append(resp.Groups, d)
	}
	r.Reply(resp)
}

func (c *Coordinator) describeConsumers(id string) kmsg.ConsumerGroupDescribeResponseGroup {
	if c.consumer == nil {
		return kmsg.ConsumerGroupDescribeResponseGroup{Group: id, ErrorCode: int16(kafka.UnsupportedVersion)}
	}
	p, code := c.find(id, false)
	if code != kafka.NoError {
		return kmsg.ConsumerGroupDescribeResponseGroup{Group: id, ErrorCode: int16(code)}
	}
	g := p.groups[id]
	if g == nil || g.consumer == nil {
		refusal := noConsumerGroup(g, id)
		return kmsg.ConsumerGroupDescribeResponseGroup{Group: id, ErrorCode: int16(refusal.Code), ErrorMessage: &refusal.Message}
	}
	d := g.consumer.Describe()
	d.State = g.summary().state.String()
	return d
}
