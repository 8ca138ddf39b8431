package groups

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// syncResult is a version-independent SyncGroup response.
type syncResult struct {
	code         kafka.ErrorCode
	protocolType *string
	protocol     *string
	assignment   []byte
}

func (c *Coordinator) handleSync(now time.Time, r Request, req *kmsg.SyncGroupRequest) {
	reply := func(res syncResult) {
		resp := req.ResponseKind().(*kmsg.SyncGroupResponse)
		resp.ErrorCode, resp.ProtocolType, resp.Protocol, resp.MemberAssignment = int16(res.code), res.protocolType, res.protocol, res.assignment
		r.Reply(resp)
	}
	if req.Version >= 5 && (req.ProtocolType == nil || req.Protocol == nil) {
		reply(syncResult{code: apierror.InconsistentGroupProtocol})
		return
	}
	g, code := c.findGroup(req.Group, false, apierror.UnknownMemberID)
	if code == kafka.CoordinatorLoadInProgress {
		// The rebalance was lost, and old clients do not expect the loading error here.
		code = apierror.RebalanceInProgress
	}
	if code != kafka.NoError {
		reply(syncResult{code: code})
		return
	}
	m, code := g.checkSync(req)
	if code != kafka.NoError {
		reply(syncResult{code: code})
		return
	}
	c.sync(now, g, m, req, reply)
	c.runDeadlines(now, g)
}

func (g *group) checkSync(req *kmsg.SyncGroupRequest) (*member, kafka.ErrorCode) {
	m, code := g.current(req.MemberID, req.InstanceID)
	switch {
	case code != kafka.NoError:
		return nil, code
	case req.Generation != g.generation:
		return nil, apierror.IllegalGeneration
	case req.ProtocolType != nil && *req.ProtocolType != g.protocolType:
		return nil, apierror.InconsistentGroupProtocol
	case req.Protocol != nil && (g.protocol == nil || *req.Protocol != *g.protocol):
		return nil, apierror.InconsistentGroupProtocol
	case g.state == PreparingRebalance:
		return nil, apierror.RebalanceInProgress
	}
	return m, kafka.NoError
}

// synced records that a member has asked for its assignment.
func (g *group) synced(id string) {
	delete(g.pendingSync, id)
	if len(g.pendingSync) == 0 {
		g.syncDeadline = time.Time{}
	}
}

func (c *Coordinator) sync(now time.Time, g *group, m *member, req *kmsg.SyncGroupRequest, reply func(syncResult)) {
	g.synced(m.id)
	if g.state == Stable {
		protocolType := g.protocolType
		reply(syncResult{protocolType: &protocolType, protocol: g.protocol, assignment: m.assignment})
		c.expectHeartbeat(now, g, m, m.session)
		return
	}
	g.answerSync(m, syncResult{code: apierror.RebalanceInProgress}) // an earlier sync from an abandoned connection
	m.sync = reply
	if g.leader != m.id {
		return
	}
	assignment := make(map[string][]byte, len(g.members))
	for _, a := range req.GroupAssignment {
		if g.members[a.MemberID] != nil {
			assignment[a.MemberID] = a.MemberAssignment
		}
	}
	generation := g.generation
	c.store(now, g, assignment, func(now time.Time, code kafka.ErrorCode) {
		if g.state != CompletingRebalance || g.generation != generation {
			return // the group has changed, and pending syncs were answered then
		}
		if code != kafka.NoError {
			c.abortAssignment(now, g, code)
			c.maybePrepareRebalance(now, g, "the assignment could not be stored: "+code.String())
			return
		}
		c.assign(now, g, assignment)
	})
}

// assign applies the leader's assignment and answers the pending syncs.
func (c *Coordinator) assign(now time.Time, g *group, assignment map[string][]byte) {
	for _, m := range g.order {
		m.assignment = assignment[m.id]
	}
	c.move(now, g, Stable, "the leader's assignment is stored")
	protocolType := g.protocolType
	for _, m := range g.order {
		if g.answerSync(m, syncResult{protocolType: &protocolType, protocol: g.protocol, assignment: m.assignment}) {
			c.expectHeartbeat(now, g, m, m.session)
		}
	}
}

func (c *Coordinator) handleHeartbeat(now time.Time, r Request, req *kmsg.HeartbeatRequest) {
	resp := req.ResponseKind().(*kmsg.HeartbeatResponse)
	resp.ErrorCode = int16(c.heartbeat(now, req))
	r.Reply(resp)
}

func (c *Coordinator) heartbeat(now time.Time, req *kmsg.HeartbeatRequest) kafka.ErrorCode {
	g, code := c.findGroup(req.Group, false, apierror.UnknownMemberID)
	if code == kafka.CoordinatorLoadInProgress {
		return kafka.NoError // sessions start only after loading
	}
	if code != kafka.NoError {
		return code
	}
	m, code := g.current(req.MemberID, req.InstanceID)
	switch {
	case code != kafka.NoError:
		return code
	case req.Generation != g.generation:
		return apierror.IllegalGeneration
	}
	c.expectHeartbeat(now, g, m, m.session)
	if g.state == PreparingRebalance {
		return apierror.RebalanceInProgress
	}
	return kafka.NoError
}

func (c *Coordinator) handleLeave(now time.Time, r Request, req *kmsg.LeaveGroupRequest) {
	resp := req.ResponseKind().(*kmsg.LeaveGroupResponse)
	members := req.Members
	if req.Version < 3 {
		members = []kmsg.LeaveGroupRequestMember{{MemberID: req.MemberID}}
	}
	p, code := c.find(req.Group, false)
	if code != kafka.NoError {
		resp.ErrorCode = int16(code)
		r.Reply(resp)
		return
	}
	g := p.groups[req.Group]
	if g != nil && g.consumer != nil {
		c.removeConsumers(now, r, g, members, resp)
		return
	}
	for _, m := range members {
		code := apierror.UnknownMemberID
		if g != nil {
			code = c.leave(now, g, m)
		}
		if req.Version < 3 {
			resp.ErrorCode = int16(code)
			break
		}
		resp.Members = append(resp.Members, kmsg.LeaveGroupResponseMember{MemberID: m.MemberID, InstanceID: m.InstanceID, ErrorCode: int16(code)})
	}
	r.Reply(resp)
	if g != nil {
		c.runDeadlines(now, g)
	}
}

// leave removes a member. An admin client may identify a static member by instance id alone.
func (c *Coordinator) leave(now time.Time, g *group, l kmsg.LeaveGroupRequestMember) kafka.ErrorCode {
	id := l.MemberID
	if id == "" && l.InstanceID != nil {
		id = g.static[*l.InstanceID]
	}
	if _, ok := g.pending[id]; ok {
		g.remove(id)
		c.maybeCompleteJoin(now, g)
		return kafka.NoError
	}
	m, code := g.current(id, l.InstanceID)
	if code != kafka.NoError {
		return code
	}
	c.removeMember(now, g, m, "member "+id+" left; client's reason: "+clientReason(l.Reason))
	return kafka.NoError
}
