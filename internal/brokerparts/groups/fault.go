package groups

import (
	"cmp"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (c *Coordinator) handleFault(now time.Time, r Request, req *FaultRequest) {
	if g, _ := c.findGroup(req.Group, false, apierror.UnknownMemberID); g != nil && g.consumer != nil && req.Evict {
		codes := g.consumer.Remove([]kmsg.LeaveGroupRequestMember{{MemberID: req.MemberID, InstanceID: req.InstanceID}}, "a fault")
		c.writeChange(now, g, nil, func(code kafka.ErrorCode) { r.Reply(&kmsg.HeartbeatResponse{ErrorCode: int16(cmp.Or(codes[0], code))}) })
		return
	}
	r.Reply(&kmsg.HeartbeatResponse{ErrorCode: int16(c.disturb(now, req))})
}

func (c *Coordinator) disturb(now time.Time, req *FaultRequest) kafka.ErrorCode {
	g, code := c.findGroup(req.Group, false, apierror.UnknownMemberID)
	if code != kafka.NoError {
		return code
	}
	m, code := g.current(req.MemberID, req.InstanceID)
	if code != kafka.NoError {
		return code
	}
	if req.Evict {
		c.removeMember(now, g, m, "a fault removed member "+m.id)
	} else {
		c.expectHeartbeat(now, g, m, m.session)
		c.maybePrepareRebalance(now, g, "a fault began a rebalance")
	}
	c.runDeadlines(now, g)
	return kafka.NoError
}
