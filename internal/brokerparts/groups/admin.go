package groups

import (
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// What ListGroups calls the groups of each protocol.
const (
	classicType  = "classic"
	consumerType = "consumer"
)

// allOperations is the bit set of the ACL operations on a group: READ, DELETE and DESCRIBE.
const allOperations = 1<<3 | 1<<6 | 1<<8

func (c *Coordinator) handleDescribe(r Request, req *kmsg.DescribeGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.DescribeGroupsResponse)
	for _, id := range req.Groups {
		d := c.describe(id)
		d.AuthorizedOperations = math.MinInt32 // not asked for
		if req.IncludeAuthorizedOperations && d.ErrorCode == 0 {
			d.AuthorizedOperations = allOperations
		}
		resp.Groups = append(resp.Groups, d)
	}
	r.Reply(resp)
}

// describe returns the description of a group. An unknown group is reported as Dead, and so is one of the
// consumer protocol.
func (c *Coordinator) describe(id string) kmsg.DescribeGroupsResponseGroup {
	d := kmsg.DescribeGroupsResponseGroup{Group: id}
	p, code := c.find(id, true)
	if code != kafka.NoError {
		d.ErrorCode = int16(code)
		return d
	}
	g := p.groups[id]
	if g == nil || g.consumer != nil {
		d.State = Dead.String()
		return d
	}
	d.State, d.ProtocolType = g.state.String(), g.protocolType
	for _, m := range g.order {
		dm := kmsg.DescribeGroupsResponseGroupMember{MemberID: m.id, InstanceID: m.instance, ClientID: m.clientID, ClientHost: m.clientHost}
		if g.state == Stable {
			dm.ProtocolMetadata, dm.MemberAssignment = m.metadata(*g.protocol), m.assignment
		}
		d.Members = append(d.Members, dm)
	}
	if g.state == Stable {
		d.Protocol = *g.protocol
	}
	return d
}

func (c *Coordinator) handleList(r Request, req *kmsg.ListGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.ListGroupsResponse)
	passes := func(filter []string, word string) bool {
		return len(filter) == 0 || slices.ContainsFunc(filter, func(s string) bool { return strings.EqualFold(s, word) })
	}
	for _, p := range c.partitions {
		if p.loader != nil {
			resp.ErrorCode = int16(kafka.CoordinatorLoadInProgress) // loaded groups are still listed
		}
	}
	c.eachGroup(func(g *group) {
		if s := g.summary(); passes(req.TypesFilter, s.kind) && passes(req.StatesFilter, s.state.String()) {
			resp.Groups = append(resp.Groups, kmsg.ListGroupsResponseGroup{Group: g.id, ProtocolType: s.protocolType, GroupState: s.state.String(), GroupType: s.kind})
		}
	})
	slices.SortFunc(resp.Groups, func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
	r.Reply(resp)
}

// handleDelete deletes groups that have no members, with their offsets.
func (c *Coordinator) handleDelete(now time.Time, r Request, req *kmsg.DeleteGroupsRequest) {
	resp := req.ResponseKind().(*kmsg.DeleteGroupsResponse)
	codes := map[string]kafka.ErrorCode{}
	for _, id := range req.Groups {
		if _, twice := codes[id]; !twice {
			codes[id] = c.delete(now, id)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(codes)) {
		resp.Groups = append(resp.Groups, kmsg.DeleteGroupsResponseGroup{Group: id, ErrorCode: int16(codes[id])})
	}
	r.Reply(resp)
}

func (c *Coordinator) delete(now time.Time, id string) kafka.ErrorCode {
	g, code := c.findGroup(id, true, apierror.GroupIDNotFound)
	switch {
	case code != kafka.NoError:
		return code
	case g.summary().state != Empty:
		return apierror.NonEmptyGroup
	}
	c.move(now, g, Dead, "deleted on request")
	c.writeTombstones(now, g, g.removeOffsets(g.allPartitions()))
	return kafka.NoError
}
