package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// coordinatorTopics has the topic whose leaders coordinate, by the key type of FindCoordinator.
var coordinatorTopics = map[int8]string{0: kafka.OffsetsTopic, 1: kafka.TransactionTopic}

// findCoordinator returns the broker that coordinates a group or a transactional id. Every listed
// node must answer this, since a client may never ask another (spec/admin-api.md §8).
func (e *Endpoint) findCoordinator(ctx context.Context, req *kmsg.FindCoordinatorRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.FindCoordinatorResponse)
	find := func(string) (kafka.BrokerID, kafka.Endpoint, events.RowError) {
		return -1, kafka.Endpoint{Port: -1}, apierror.Row(kafka.CoordinatorNotAvailable, "the controller's port knows the coordinators of groups and transactions only")
	}
	if topic, ok := coordinatorTopics[req.CoordinatorType]; ok {
		c, err := e.describe(ctx, []events.TopicRef{{Name: topic}})
		if err != nil {
			return nil, err
		}
		find = func(key string) (kafka.BrokerID, kafka.Endpoint, events.RowError) {
			return coordinatorIn(c, e.listener, topic, key)
		}
		if t := e.internal[topic]; t != nil && len(c.Topics) == 1 && c.Topics[0].Error == kafka.UnknownTopicOrPartition {
			if err := e.createInternalTopic(ctx, *t); err != nil {
				return nil, err
			}
		}
	}
	if req.Version < 4 {
		id, ep, why := find(req.CoordinatorKey)
		resp.ErrorCode, resp.ErrorMessage = int16(why.Error), message(why)
		resp.NodeID, resp.Host, resp.Port = int32(id), ep.Host, ep.Port
		return resp, nil
	}
	for _, key := range req.CoordinatorKeys {
		id, ep, why := find(key)
		row := kmsg.NewFindCoordinatorResponseCoordinator()
		row.Key, row.NodeID, row.Host, row.Port = key, int32(id), ep.Host, ep.Port
		row.ErrorCode, row.ErrorMessage = int16(why.Error), message(why)
		resp.Coordinators = append(resp.Coordinators, row)
	}
	return resp, nil
}

// coordinatorIn finds a key's coordinator in a description of its topic.
func coordinatorIn(c events.Cluster, listener, topic, key string) (kafka.BrokerID, kafka.Endpoint, events.RowError) {
	why := apierror.Row(kafka.CoordinatorNotAvailable, "the topic %s is not there yet", topic)
	if len(c.Topics) == 1 && c.Topics[0].Error == kafka.NoError && len(c.Topics[0].Partitions) > 0 {
		parts := c.Topics[0].Partitions
		leader, n := kafka.NoLeader, kafka.GroupPartition(key, int32(len(parts)))
		for i := range parts {
			if parts[i].Partition == n {
				leader = parts[i].Leader
			}
		}
		for _, b := range c.Brokers {
			if ep, ok := b.Endpoint(listener); ok && b.ID == leader {
				return b.ID, ep, events.RowError{}
			}
		}
		why = apierror.Row(kafka.CoordinatorNotAvailable, "no broker leads the key's partition of %s", topic)
	}
	return -1, kafka.Endpoint{Port: -1}, why
}

// createInternalTopic requests a coordinators' topic. The client sees the outcome when it retries.
func (e *Endpoint) createInternalTopic(ctx context.Context, t events.NewTopic) error {
	rows, err := ask(ctx, e, e.clients, func(reply func([]events.NewTopicResult)) events.Event {
		return events.CreateTopics{Topics: []events.NewTopic{t}, Reply: reply}
	})
	if err == nil && len(rows) == 1 && rows[0].Error != kafka.NoError {
		e.log.WithField("topic", t.Name).WithField("error", rows[0].RowError).Debug("an internal topic was not created")
	}
	return err
}
