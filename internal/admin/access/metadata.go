package access

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// metadata checks topic names before the handler can create them, and the rest in the response.
func metadata(c *check, req *kmsg.MetadataRequest) {
	all := req.Topics == nil || req.Version == 0 && len(req.Topics) == 0
	strip(c, &req.Topics, func(t *kmsg.MetadataRequestTopic) events.RowError {
		if t.Topic == nil || *t.Topic == "" && !kafka.TopicID(t.TopicID).IsZero() {
			return granted
		}
		return c.need(describe, topic(*t.Topic))
	})
	if (req.Version < 4 || req.AllowAutoTopicCreation) && !c.may(create, cluster) {
		preventCreation(c, req)
	}
	amend(c, func(resp *kmsg.MetadataResponse) {
		switch {
		case all:
			resp.Topics = slices.DeleteFunc(resp.Topics, func(t kmsg.MetadataResponseTopic) bool {
				return t.Topic == nil || !c.may(describe, topic(*t.Topic))
			})
		case len(req.Topics) == 0: // in version 0, removing every row has asked for all topics
			resp.Topics = nil
		}
		for i := range resp.Topics {
			switch t := &resp.Topics[i]; {
			case t.Topic == nil || *t.Topic == "":
			case !all && req.Version >= 12 && c.need(describe, topic(*t.Topic)) != granted: // requested by id
				hidden := kmsg.NewMetadataResponseTopic()
				hidden.TopicID, hidden.ErrorCode = t.TopicID, int16(kafka.TopicAuthorizationFailed)
				*t = hidden
			case req.IncludeTopicAuthorizedOperations:
				t.AuthorizedOperations = c.operations(topic(*t.Topic))
			}
		}
		if req.IncludeClusterAuthorizedOperations {
			resp.AuthorizedOperations = c.operations(cluster)
		}
	})
}

// preventCreation removes the missing topics that the client may not create. It does so even if
// this node creates none, because the request may be relayed to one that does.
func preventCreation(c *check, req *kmsg.MetadataRequest) {
	var refs []events.TopicRef
	for _, t := range req.Topics {
		if t.Topic != nil && kafka.ValidTopicName(*t.Topic) == "" && !c.may(create, topic(*t.Topic)) {
			refs = append(refs, events.TopicRef{Name: *t.Topic})
		}
	}
	if len(refs) == len(req.Topics) && req.Version >= 4 {
		req.AllowAutoTopicCreation = false // not even if a topic is deleted right now
	}
	names := c.topicNames(refs)
	strip(c, &req.Topics, func(t *kmsg.MetadataRequestTopic) events.RowError {
		if t.Topic == nil {
			return granted
		}
		switch name, forbidden := names[events.TopicRef{Name: *t.Topic}]; {
		case !forbidden || name != "":
			return granted
		case c.node.AutoCreate:
			return c.need(create, topic(*t.Topic))
		}
		return events.RowError{Error: kafka.UnknownTopicOrPartition}
	})
}

func describeCluster(c *check, req *kmsg.DescribeClusterRequest) {
	amend(c, func(resp *kmsg.DescribeClusterResponse) {
		if req.IncludeClusterAuthorizedOperations && resp.ErrorCode == 0 {
			resp.ClusterAuthorizedOperations = c.operations(cluster)
		}
	})
}
