package clusteradmin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// topicAnswer is a topic's row in a response.
type topicAnswer struct {
	name    string
	code    int16
	message *string
}

type throttledResponse interface {
	kmsg.Response
	kmsg.ThrottleResponse
}

// leastQuotaPause applies if a response over the quota names no throttle time.
const leastQuotaPause = 100 * time.Millisecond

// changeTopics sends the request that build returns for some topics. A quota on the controller refuses the topics
// that exceed it and names a pause, after which those are sent again. If the pause would outlast the timeout, they keep
// that refusal, which says that they are unchanged.
func changeTopics[R throttledResponse](ctx context.Context, a ByRequest, names []string, build func(names []string) kmsg.Request, answers func(R) []topicAnswer) TopicErrors {
	errs := TopicErrors{}
	for {
		resp, doubt, err := askToChange[R](ctx, a, build(names))
		maps.Copy(errs, failAll(names, cmp.Or(err, errors.New("the response lacks the topic"))))
		if err != nil {
			return errs
		}
		for _, row := range answers(resp) {
			errs[row.name] = doubt(topicError(answerError(resp, row.code, row.message)))
		}
		overQuota := slicesx.Filter(names, func(name string) bool { return errors.Is(errs[name], apierror.ThrottlingQuotaExceeded) })
		if len(overQuota) == 0 {
			return errs
		}
		if len(overQuota) < len(names) {
			ctxtime.Renew(ctx)
		}
		millis, _ := resp.Throttle()
		pause := max(time.Duration(millis)*time.Millisecond, leastQuotaPause)
		deadline, limited := ctx.Deadline()
		outlasts := limited && time.Until(deadline) < pause
		if outlasts || ctxtime.Sleep(ctx, pause) != nil {
			return errs
		}
		names = overQuota
	}
}

func (a ByRequest) CreateTopics(ctx context.Context, names []string, t NewTopic) TopicErrors {
	row := kmsg.NewCreateTopicsRequestTopic()
	row.NumPartitions, row.ReplicationFactor = int32(t.Partitions), int16(t.ReplicationFactor)
	for i, ids := range t.Assignment {
		row.NumPartitions, row.ReplicationFactor = -1, -1
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(i), numbers(ids)
		row.ReplicaAssignment = append(row.ReplicaAssignment, a)
	}
	for key, value := range t.Config {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, &value
		row.Configs = append(row.Configs, c)
	}
	build := func(names []string) kmsg.Request {
		req := kmsg.NewPtrCreateTopicsRequest()
		req.TimeoutMillis, req.ValidateOnly = a.millis(), a.validateOnly
		for _, name := range names {
			row.Topic = name
			req.Topics = append(req.Topics, row)
		}
		return req
	}
	return changeTopics(ctx, a, names, build, func(resp *kmsg.CreateTopicsResponse) []topicAnswer {
		return slicesx.Map(resp.Topics, func(t kmsg.CreateTopicsResponseTopic) topicAnswer {
			return topicAnswer{t.Topic, t.ErrorCode, t.ErrorMessage}
		})
	})
}

func (a ByRequest) GrowTopics(ctx context.Context, names []string, count int, rows [][]kafka.BrokerID) TopicErrors {
	var topics []Topic
	errs := TopicErrors{}
	if rows != nil { // the request has only the rows of the new partitions
		topics, errs = a.find(ctx, names)
	}
	index := IndexTopics(topics)
	build := func(names []string) kmsg.Request {
		req := kmsg.NewPtrCreatePartitionsRequest()
		req.TimeoutMillis, req.ValidateOnly = a.millis(), a.validateOnly
		for _, name := range names {
			row := kmsg.CreatePartitionsRequestTopic{Topic: name, Count: int32(count)}
			for _, ids := range rows[min(len(index[name].Partitions), len(rows)):] {
				row.Assignment = append(row.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: numbers(ids)})
			}
			req.Topics = append(req.Topics, row)
		}
		return req
	}
	errs.Then(names, func(names []string) TopicErrors {
		return changeTopics(ctx, a, names, build, func(resp *kmsg.CreatePartitionsResponse) []topicAnswer {
			return slicesx.Map(resp.Topics, func(t kmsg.CreatePartitionsResponseTopic) topicAnswer {
				return topicAnswer{t.Topic, t.ErrorCode, t.ErrorMessage}
			})
		})
	})
	return errs
}

func (a ByRequest) ConfigureTopics(ctx context.Context, names []string, set map[string]string, drop []string) TopicErrors {
	node, err := a.controller(ctx)
	if err != nil {
		return failAll(names, err)
	}
	refusals, err := a.alterConfigs(ctx, node, slicesx.Map(names, func(name string) kmsg.IncrementalAlterConfigsRequestResource {
		return alteration(entity{topic: name}, set, drop)
	}))
	return EachTopic(names, func(name string) error { return cmp.Or(err, topicError(refusals[name])) })
}

func (a ByRequest) DeleteTopics(ctx context.Context, names []string) TopicErrors {
	if a.validateOnly { // the request has no such field
		_, errs := a.find(ctx, names)
		return errs
	}
	build := func(names []string) kmsg.Request {
		req := kmsg.NewPtrDeleteTopicsRequest()
		req.TimeoutMillis, req.TopicNames = a.millis(), names
		for _, name := range names { // version 6 asks by this list, older ones by names
			req.Topics = append(req.Topics, kmsg.DeleteTopicsRequestTopic{Topic: &name})
		}
		return req
	}
	return changeTopics(ctx, a, names, build, func(resp *kmsg.DeleteTopicsResponse) []topicAnswer {
		return slicesx.Map(resp.Topics, func(t kmsg.DeleteTopicsResponseTopic) topicAnswer {
			return topicAnswer{*cmp.Or(t.Topic, new("")), t.ErrorCode, t.ErrorMessage}
		})
	})
}

// find is findTopics, but says what is wrong with an illegal name.
func (a ByRequest) find(ctx context.Context, names []string) (topics []Topic, errs TopicErrors) {
	errs = EachTopic(names, func(name string) error {
		if why := kafka.ValidTopicName(name); why != "" {
			return errors.New(why)
		}
		return nil
	})
	errs.Then(names, func(legal []string) (missing TopicErrors) {
		topics, missing = findTopics(ctx, a, legal)
		return missing
	})
	return topics, errs
}

// topicError turns the two commonest answers into the errors that ByZnode returns.
func topicError(err error) error {
	switch {
	case errors.Is(err, kafka.UnknownTopicOrPartition):
		return ErrTopicMissing
	case !errors.Is(err, kafka.TopicAlreadyExists):
		return err
	case strings.Contains(err.Error(), "marked for deletion"):
		return errTopicDeleting
	}
	return ErrTopicExists
}
