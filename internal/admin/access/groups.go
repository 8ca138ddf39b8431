package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

func findCoordinator(c *check, req *kmsg.FindCoordinatorRequest) {
	const groupKey, transactionKey = 0, 1
	right := func(key string) (kmsg.ACLOperation, resource) {
		switch req.CoordinatorType {
		case groupKey:
			return describe, group(key)
		case transactionKey:
			return describe, transactionalID(key)
		}
		return clusterAction, cluster
	}
	switch {
	case req.Version < 4:
		c.require(right(req.CoordinatorKey))
	case len(req.CoordinatorKeys) == 0: // a handler might still create the offsets topic
		c.response = req.ResponseKind()
	default:
		filter(c, &req.CoordinatorKeys, func(key *string) events.RowError { return c.need(right(*key)) })
	}
}

func offsetCommit(c *check, req *kmsg.OffsetCommitRequest) {
	c.require(read, group(req.Group))
	filterTopics(c, read, &req.Topics)
}

func offsetDelete(c *check, req *kmsg.OffsetDeleteRequest) {
	c.require(remove, group(req.Group))
	filterTopics(c, read, &req.Topics)
}

func offsetFetch(c *check, req *kmsg.OffsetFetchRequest) {
	if req.Version >= 8 {
		offsetFetchOfGroups(c, req)
		return
	}
	if c.require(describe, group(req.Group)); c.done() {
		return
	}
	filterTopics(c, describe, &req.Topics)
	if len(req.Topics) == 0 {
		amend(c, func(resp *kmsg.OffsetFetchResponse) {
			resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.OffsetFetchResponseTopic) bool { return !c.may(describe, topic(t.Topic)) })
		})
	}
}

// offsetFetchOfGroups removes forbidden groups from the request and forbidden topics from the
// response. Those that the request names stay, with an error in place of their offsets.
func offsetFetchOfGroups(c *check, req *kmsg.OffsetFetchRequest) {
	var refused []kmsg.OffsetFetchResponseGroup
	wantsAll := map[string]bool{}
	req.Groups = slices.DeleteFunc(req.Groups, func(g kmsg.OffsetFetchRequestGroup) bool {
		wantsAll[g.Group] = wantsAll[g.Group] || len(g.Topics) == 0
		why := c.need(describe, group(g.Group))
		if why != granted {
			refused = append(refused, kmsg.OffsetFetchResponseGroup{Group: g.Group, ErrorCode: int16(why.Error)})
		}
		return why != granted
	})
	amend(c, func(resp *kmsg.OffsetFetchResponse) {
		for i := range resp.Groups {
			g := &resp.Groups[i]
			if wantsAll[g.Group] {
				g.Topics = slices.DeleteFunc(g.Topics, func(t kmsg.OffsetFetchResponseGroupTopic) bool { return !c.may(describe, topic(t.Topic)) })
				continue
			}
			for _, t := range g.Topics {
				why := c.need(describe, topic(t.Topic))
				for k := 0; why != granted && k < len(t.Partitions); k++ {
					t.Partitions[k] = kmsg.OffsetFetchResponseGroupTopicPartition{Partition: t.Partitions[k].Partition,
						Offset: -1, LeaderEpoch: -1, Metadata: new(""), ErrorCode: int16(why.Error)}
				}
			}
		}
		resp.Groups = append(resp.Groups, refused...)
	})
}

func describeGroups(c *check, req *kmsg.DescribeGroupsRequest) {
	filter(c, &req.Groups, func(name *string) events.RowError { return c.need(describe, group(*name)) })
	amend(c, func(resp *kmsg.DescribeGroupsResponse) {
		for i := range resp.Groups {
			if g := &resp.Groups[i]; req.IncludeAuthorizedOperations && g.ErrorCode == 0 {
				g.AuthorizedOperations = c.operations(group(g.Group))
			}
		}
	})
}

func deleteGroups(c *check, req *kmsg.DeleteGroupsRequest) {
	filter(c, &req.Groups, func(name *string) events.RowError { return c.need(remove, group(*name)) })
}

func listGroups(c *check) {
	if c.may(describe, cluster) {
		return
	}
	amend(c, func(resp *kmsg.ListGroupsResponse) {
		resp.Groups = slices.DeleteFunc(resp.Groups, func(g kmsg.ListGroupsResponseGroup) bool { return !c.may(describe, group(g.Group)) })
	})
}
