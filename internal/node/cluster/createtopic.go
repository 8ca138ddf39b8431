package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	createTopicsVersion = 5 // takes defaults for -1 (spec/admin-api.md §2)
	createTimeout       = 30 * time.Second

	// partitionsPerRequest keeps a request with many topics below the controller's limit, and within createTimeout.
	partitionsPerRequest = 50_000
)

// CreateTopic creates a topic through the controller. On success every live broker knows the topic
// and its leaders are serving, unless an injected fault prevents that. It acts as the inter-broker user.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic) error {
	return c.CreateConfiguredTopic(ctx, t, nil)
}

// CreateConfiguredTopic is Cluster.CreateTopic for a topic with settings of its own.
func (c *Cluster) CreateConfiguredTopic(ctx context.Context, t Topic, configs map[string]string) error {
	err := c.toController().createTopic(ctx, t, configs)
	if err == nil {
		err = c.awaitSettled(ctx, followersOf(t.Name))
	}
	if err != nil {
		return fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	return nil
}

// ConfiguredTopic is a Topic with settings of its own.
type ConfiguredTopic struct {
	Topic
	Configs map[string]string
}

// EnsureTopics is CreateConfiguredTopic for those of the topics that do not exist. They share requests
// and waits. Of two topics with one name, the first counts.
func (c *Cluster) EnsureTopics(ctx context.Context, topics []ConfiguredTopic) error {
	var missing []ConfiguredTopic
	named := map[string]bool{}
	for _, t := range topics {
		_, exists := c.Assignment(t.Name)
		if !exists && !named[t.Name] {
			missing = append(missing, t)
		}
		named[t.Name] = true
	}
	for len(missing) > 0 {
		n := topicsThatFit(missing)
		if err := c.createTogether(ctx, missing[:n]); err != nil {
			return err
		}
		missing = missing[n:]
	}
	return nil
}

// topicsThatFit returns how many of the first topics go into one request. It is at least one.
func topicsThatFit(topics []ConfiguredTopic) int {
	partitions := 0
	for i, t := range topics {
		partitions += t.Partitions
		if i > 0 && partitions > partitionsPerRequest {
			return i
		}
	}
	return len(topics)
}

// createTogether creates topics with one request and one wait.
func (c *Cluster) createTogether(ctx context.Context, topics []ConfiguredTopic) error {
	err := c.toController().createTopics(ctx, topics, false, func(name string, refusal error) error {
		if errors.Is(refusal, kafka.TopicAlreadyExists) { // a client was faster, or the request was sent again
			return nil
		}
		return fmt.Errorf("create topic %s: %w", name, refusal)
	})
	if err != nil {
		return err
	}
	return c.awaitSettled(ctx, serving)
}

func (c controllerClient) createTopic(ctx context.Context, t Topic, configs map[string]string) error {
	return c.createTopics(ctx, []ConfiguredTopic{{t, configs}}, false, func(_ string, refusal error) error { return refusal })
}

// checkTopic returns the refusal that createTopic would get.
func (c controllerClient) checkTopic(ctx context.Context, t Topic, configs map[string]string) error {
	return c.createTopics(ctx, []ConfiguredTopic{{t, configs}}, true, func(_ string, refusal error) error { return refusal })
}

// createTopics sends one request. refused returns the error, if any, for a topic that was not created.
func (c controllerClient) createTopics(ctx context.Context, topics []ConfiguredTopic, validateOnly bool, refused func(name string, refusal error) error) error {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.SetVersion(createTopicsVersion)
	req.TimeoutMillis, req.ValidateOnly = int32(createTimeout.Milliseconds()), validateOnly
	for _, t := range topics {
		row := kmsg.NewCreateTopicsRequestTopic()
		row.Topic, row.NumPartitions, row.ReplicationFactor = t.Name, int32(t.Partitions), int16(t.Replication)
		for _, key := range slices.Sorted(maps.Keys(t.Configs)) {
			row.Configs = append(row.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(t.Configs[key])})
		}
		req.Topics = append(req.Topics, row)
	}
	return c.ask(ctx, req, func(answer kmsg.Response) error {
		resp, ok := answer.(*kmsg.CreateTopicsResponse)
		if !ok || len(resp.Topics) != len(topics) {
			return fmt.Errorf("answered by a %T that is not about the topics of the request", answer)
		}
		var first error
		for _, row := range resp.Topics {
			if refusal := AnswerError(row.ErrorCode, row.ErrorMessage); refusal != nil && first == nil {
				first = refused(row.Topic, refusal)
			}
		}
		return first
	})
}
