package groups

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// newMemberTimeout limits the first join of a member. It sends no heartbeats meanwhile, and a
// client that gives up rejoins under a new id.
const newMemberTimeout = 5 * time.Minute

// joinResult is a version-independent JoinGroup response.
type joinResult struct {
	code         kafka.ErrorCode
	memberID     string
	generation   int32
	protocolType *string
	protocol     *string
	leader       string
	skip         bool // the leader must skip the assignment
	members      []kmsg.JoinGroupResponseMember
}

func joinError(memberID string, code kafka.ErrorCode) joinResult {
	return joinResult{code: code, memberID: memberID, generation: -1}
}

// joinRequest is a version-independent JoinGroup request.
type joinRequest struct {
	memberID     string
	instance     *string
	clientID     string
	clientHost   string
	rebalance    time.Duration
	session      time.Duration
	protocolType string
	protocols    []protocol
	needsID      bool // a new member is given its id first (KIP-394)
	maySkip      bool // SkipAssignment is understood
	reason       string
	reply        func(joinResult)
}

func newJoinRequest(r Request, req *kmsg.JoinGroupRequest) joinRequest {
	j := joinRequest{
		memberID: req.MemberID, instance: req.InstanceID, clientID: r.ClientID, clientHost: "/" + r.ClientHost,
		session: millis(req.SessionTimeoutMillis), rebalance: millis(req.RebalanceTimeoutMillis), protocolType: req.ProtocolType,
		needsID: req.Version >= 4 && req.InstanceID == nil, maySkip: req.Version >= 9, reason: clientReason(req.Reason),
	}
	if req.Version == 0 {
		j.rebalance = j.session
	}
	for _, p := range req.Protocols {
		j.protocols = append(j.protocols, protocol{p.Name, p.Metadata})
	}
	j.reply = func(res joinResult) {
		resp := req.ResponseKind().(*kmsg.JoinGroupResponse)
		resp.ErrorCode, resp.MemberID, resp.Generation = int16(res.code), res.memberID, res.generation
		resp.ProtocolType, resp.Protocol = res.protocolType, res.protocol
		resp.LeaderID, resp.SkipAssignment, resp.Members = res.leader, res.skip, res.members
		r.Reply(resp)
	}
	return j
}

func millis(ms int32) time.Duration { return time.Duration(ms) * time.Millisecond }

// clientReason returns the reason that a client sent (KIP-800), or a placeholder.
func clientReason(s *string) string {
	if s == nil || *s == "" {
		return "not given"
	}
	return *s
}

func (c *Coordinator) handleJoin(now time.Time, r Request, req *kmsg.JoinGroupRequest) {
	j := newJoinRequest(r, req)
	p, code := c.find(req.Group, false)
	switch {
	case code != kafka.NoError:
		j.reply(joinError(j.memberID, code))
		return
	case j.tooLong():
		j.reply(joinError("", kafka.InvalidRequest))
		return
	case j.session < c.o.MinSessionTimeout || j.session > c.o.MaxSessionTimeout:
		j.reply(joinError(j.memberID, apierror.InvalidSessionTimeout))
		return
	}
	g := p.groups[req.Group]
	if g == nil {
		if j.memberID != "" {
			j.reply(joinError(j.memberID, apierror.UnknownMemberID))
			return
		}
		g = c.newGroup(now, p, req.Group)
	}
	if !c.useClassicProtocol(now, g, j) {
		return
	}
	switch {
	case !c.accepts(g, j.memberID):
		g.remove(j.memberID)
		j.reply(joinError("", apierror.GroupMaxSizeReached))
	case !g.supports(j.protocolType, j.protocols):
		j.reply(joinError(j.memberID, apierror.InconsistentGroupProtocol))
	case j.memberID == "":
		c.joinNew(now, g, j)
	default:
		c.joinKnown(now, g, j)
	}
	c.maybeCompleteJoin(now, g)
	c.runDeadlines(now, g)
}

// tooLong reports whether a string would not fit into a record.
func (j joinRequest) tooLong() bool {
	bad := len(j.memberID) > maxString || len(j.clientID) > maxString-idRoom || len(j.clientHost) > maxString || len(j.protocolType) > maxString ||
		j.instance != nil && len(*j.instance) > maxString-idRoom
	for _, p := range j.protocols {
		bad = bad || len(p.name) > maxString
	}
	return bad
}

// accepts reports whether the group has room for a member. In a rebalance, the first to join win.
func (c *Coordinator) accepts(g *group, id string) bool {
	m := g.members[id]
	switch g.state {
	case PreparingRebalance:
		return m != nil && m.join != nil || g.awaiting < c.o.MaxSize
	case CompletingRebalance, Stable:
		return m != nil || len(g.members) < c.o.MaxSize
	}
	return true
}

// joinNew handles a join without a member id.
func (c *Coordinator) joinNew(now time.Time, g *group, j joinRequest) {
	if j.instance != nil {
		id := *j.instance + "-" + c.o.MemberID()
		if old, ok := g.static[*j.instance]; ok {
			c.replaceStatic(now, g, g.members[old], id, j)
			return
		}
		j.memberID = id
		c.addMember(now, g, j)
		return
	}
	j.memberID = j.clientID + "-" + c.o.MemberID()
	if !j.needsID {
		c.addMember(now, g, j)
		return
	}
	g.pending[j.memberID] = now.Add(j.session)
	c.scheduleBy(g, now.Add(j.session))
	j.reply(joinError(j.memberID, apierror.MemberIDRequired))
}

// addMember adds a new member and starts a rebalance.
func (c *Coordinator) addMember(now time.Time, g *group, j joinRequest) {
	m := &member{id: j.memberID, instance: j.instance, clientID: j.clientID, clientHost: j.clientHost, rebalance: j.rebalance, session: j.session,
		protocols: j.protocols, join: j.reply, fresh: true}
	if g.state == PreparingRebalance && g.generation == 0 {
		g.newMemberAdded = true
	}
	g.add(m, j.protocolType)
	c.expectHeartbeat(now, g, m, newMemberTimeout)
	c.maybePrepareRebalance(now, g, "member "+m.id+" is new; client's reason: "+j.reason)
}

// joinKnown handles a join with a member id.
func (c *Coordinator) joinKnown(now time.Time, g *group, j joinRequest) {
	if _, ok := g.pending[j.memberID]; ok {
		if j.instance != nil { // only dynamic members can be pending
			j.reply(joinError(j.memberID, apierror.UnknownMemberID))
			return
		}
		c.addMember(now, g, j)
		return
	}
	m, code := g.current(j.memberID, j.instance)
	if code != kafka.NoError {
		j.reply(joinError(j.memberID, code))
		return
	}
	same := m.offers(j.protocols)
	switch {
	case g.state == CompletingRebalance && same:
		// The response to its previous join was lost.
		j.reply(g.joined(m))
	case g.state == Stable && same && g.leader != m.id:
		res := g.joined(m)
		res.members = nil
		j.reply(res)
	case g.state == Empty:
		j.reply(joinError(j.memberID, apierror.UnknownMemberID))
	default:
		// A leader that joins again asks for a new assignment.
		g.update(m, j.protocols, j.rebalance, j.session, j.reply)
		c.maybePrepareRebalance(now, g, "member "+m.id+" joins again in state "+g.state.String()+"; client's reason: "+j.reason)
	}
}

// current returns the member that a request identifies, or an error code. The request is fenced if
// its instance id now belongs to another member id (KIP-345).
func (g *group) current(id string, instance *string) (*member, kafka.ErrorCode) {
	if instance != nil {
		now, ok := g.static[*instance]
		switch {
		case !ok:
			return nil, apierror.UnknownMemberID
		case now != id:
			return nil, apierror.FencedInstanceID
		}
	}
	m := g.members[id]
	if m == nil {
		return nil, apierror.UnknownMemberID
	}
	return m, kafka.NoError
}

// joined returns the member's join response for the current generation.
func (g *group) joined(m *member) joinResult {
	res := joinResult{memberID: m.id, generation: g.generation, protocolType: new(g.protocolType), protocol: g.protocol, leader: g.leader}
	if g.leader == m.id {
		for _, o := range g.order {
			res.members = append(res.members, kmsg.JoinGroupResponseMember{MemberID: o.id, InstanceID: o.instance, ProtocolMetadata: o.metadata(*g.protocol)})
		}
	}
	return res
}

// replaceStatic handles a known static member that joins under a new member id. A stable group does
// not rebalance unless its protocol changes, but is stored so that a failover keeps the new id.
func (c *Coordinator) replaceStatic(now time.Time, g *group, m *member, id string, j joinRequest) {
	oldID, oldLeader := m.id, g.leader
	oldProtocols, oldRebalance, oldSession := m.protocols, m.rebalance, m.session
	g.replace(m, id)
	c.expectHeartbeat(now, g, m, m.session)
	g.update(m, j.protocols, j.rebalance, j.session, j.reply)
	why := "static member " + id + " has started again; client's reason: " + j.reason
	switch {
	case g.state == CompletingRebalance:
		// The leader may be assigning to the old id.
		c.prepareRebalance(now, g, why)
		return
	case g.state != Stable:
		return // it has joined the ongoing rebalance
	case g.protocol == nil || g.selectProtocol() != *g.protocol:
		c.maybePrepareRebalance(now, g, why+"; the protocol changes")
		return
	}
	generation := g.generation
	c.store(now, g, assignments(g), func(now time.Time, code kafka.ErrorCode) {
		if g.state != Stable || g.generation != generation || g.members[id] != m {
			return // the rebalance or the member's removal answers the join
		}
		if code != kafka.NoError {
			answer := m.join
			if answer != nil {
				m.join = nil
				g.awaiting--
			}
			g.update(m, oldProtocols, oldRebalance, oldSession, nil)
			g.replace(m, oldID)
			c.expectHeartbeat(now, g, m, m.session)
			if answer != nil {
				res := g.joined(m)
				res.code, res.memberID, res.leader, res.members = code, "", oldLeader, nil
				answer(res)
			}
			return
		}
		res := g.joined(m)
		if res.skip = j.maySkip && g.leader == id; !j.maySkip {
			// Report the old leader id, or the client would compute an assignment that is never distributed.
			res.leader, res.members = oldLeader, nil
		}
		g.answerJoin(m, res)
	})
}
