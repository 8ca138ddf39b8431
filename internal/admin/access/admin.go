package access

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// worded replaces the message of a denial by the one that Kafka has for a certain request.
func worded(why events.RowError, message string) events.RowError {
	if why != granted {
		why.Message = message
	}
	return why
}

func createTopics(c *check, req *kmsg.CreateTopicsRequest) {
	amend(c, func(resp *kmsg.CreateTopicsResponse) {
		for i := range resp.Topics {
			if t := &resp.Topics[i]; !c.may(describeConfigs, topic(t.Topic)) {
				t.NumPartitions, t.ReplicationFactor = -1, -1
				t.Configs, t.ConfigErrorCode = []kmsg.CreateTopicsResponseTopicConfig{}, int16(kafka.TopicAuthorizationFailed)
			}
		}
	})
	if !c.may(create, cluster) {
		filter(c, &req.Topics, func(t *kmsg.CreateTopicsRequestTopic) events.RowError {
			return worded(c.need(create, topic(t.Topic)), "Authorization failed.")
		})
	}
}

func createPartitions(c *check, req *kmsg.CreatePartitionsRequest) {
	filter(c, &req.Topics, func(t *kmsg.CreatePartitionsRequestTopic) events.RowError {
		return worded(c.need(alter, topic(t.Topic)), "The topic authorization is failed.")
	})
}

func deleteTopics(c *check, req *kmsg.DeleteTopicsRequest) {
	filter(c, &req.TopicNames, func(name *string) events.RowError { return c.need(remove, topic(*name)) })
	var ids []events.TopicRef
	for _, t := range req.Topics {
		if t.Topic == nil {
			ids = append(ids, events.TopicRef{ID: t.TopicID})
		}
	}
	names := c.topicNames(ids)
	filter(c, &req.Topics, func(t *kmsg.DeleteTopicsRequestTopic) events.RowError {
		if t.Topic != nil { // the handler refuses a name together with an id
			return c.need(remove, topic(*t.Topic))
		}
		name := names[events.TopicRef{ID: t.TopicID}]
		if name == "" {
			return events.RowError{Error: kafka.UnknownTopicID}
		}
		if why := c.need(describe, topic(name)); why != granted {
			return why
		}
		why := c.need(remove, topic(name))
		if why != granted {
			t.Topic = &name // for the response
		}
		return why
	})
}

// configOwner returns the resource whose ACLs protect a configuration.
func configOwner(kind kmsg.ConfigResourceType, name string) resource {
	if kind == kmsg.ConfigResourceTypeTopic {
		return topic(name)
	}
	return cluster
}

func readConfigs(c *check, req *kmsg.DescribeConfigsRequest) {
	filter(c, &req.Resources, func(r *kmsg.DescribeConfigsRequestResource) events.RowError {
		return c.need(describeConfigs, configOwner(r.ResourceType, r.ResourceName))
	})
}

func replaceConfigs(c *check, req *kmsg.AlterConfigsRequest) {
	filter(c, &req.Resources, func(r *kmsg.AlterConfigsRequestResource) events.RowError {
		return c.need(alterConfigs, configOwner(r.ResourceType, r.ResourceName))
	})
}

func changeConfigs(c *check, req *kmsg.IncrementalAlterConfigsRequest) {
	filter(c, &req.Resources, func(r *kmsg.IncrementalAlterConfigsRequestResource) events.RowError {
		return c.need(alterConfigs, configOwner(r.ResourceType, r.ResourceName))
	})
}

// createToken checks a request of an authenticated client for another principal's token.
func createToken(c *check, req *kmsg.CreateDelegationTokenRequest) {
	if c.r.Principal == "" || req.OwnerPrincipalType == nil || req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "" {
		return
	}
	if owner := *req.OwnerPrincipalType + ":" + *req.OwnerPrincipalName; owner != c.r.Principal {
		c.require(kmsg.ACLOperationCreateTokens, resource{kmsg.ACLResourceTypeUser, owner})
	}
}
