package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	createTopicsVersion = 5 // takes defaults for -1 (spec/admin-api.md §2)
	createTimeout       = 30 * time.Second
)

// CreateTopic creates a topic through the controller. On success every live broker knows the topic
// and its leaders are serving, unless an injected fault prevents that. It acts as the inter-broker user.
func (c *Cluster) CreateTopic(ctx context.Context, t Topic) error {
	return CreateConfiguredTopic(ctx, c, t, nil)
}

// CreateConfiguredTopic is Cluster.CreateTopic for a topic with settings of its own. They are not in
// Topic because that is public API.
func CreateConfiguredTopic(ctx context.Context, c *Cluster, t Topic, configs map[string]string) error {
	err := c.toController().createTopic(ctx, t, configs)
	if err == nil {
		err = c.settle(ctx, t.Name)
	}
	if err != nil {
		return fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	return nil
}

func (c controllerClient) createTopic(ctx context.Context, t Topic, configs map[string]string) error {
	row := kmsg.NewCreateTopicsRequestTopic()
	row.Topic, row.NumPartitions, row.ReplicationFactor = t.Name, int32(t.Partitions), int16(t.Replication)
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		row.Configs = append(row.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(configs[key])})
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.SetVersion(createTopicsVersion)
	req.TimeoutMillis, req.Topics = int32(createTimeout.Milliseconds()), []kmsg.CreateTopicsRequestTopic{row}
	return c.ask(ctx, req, func(answer kmsg.Response) error {
		resp, ok := answer.(*kmsg.CreateTopicsResponse)
		if !ok || len(resp.Topics) != 1 {
			return fmt.Errorf("answered by a %T that is not about one topic", answer)
		}
		return answerError(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
	})
}
