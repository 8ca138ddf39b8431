package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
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
	dial := wire.DialOptions{ClientID: requestfault.OwnClientID, Dialer: c.o.Network.Dial, Security: c.o.Security.InterBroker()}
	err := createTopic(ctx, dial, c.handover.address, t, configs, func(ctx context.Context) error {
		if err := c.awaitController(ctx); err != nil || !c.underKRaft() {
			return err
		}
		return c.poll(ctx, func() (bool, error) { return c.forwarder() != nil || !c.underKRaft(), c.ended() })
	})
	if err == nil {
		err = c.settle(ctx, t.Name)
	}
	if err != nil {
		return fmt.Errorf("create topic %s: %w", t.Name, err)
	}
	return nil
}

// createTopic sends CreateTopics once elected has returned, and again if the controller has moved.
func createTopic(ctx context.Context, dial wire.DialOptions, at string, t Topic, configs map[string]string, elected func(context.Context) error) error {
	conn, err := wire.Dial(ctx, at, dial)
	if err != nil {
		return err
	}
	defer conn.Close()
	row := kmsg.NewCreateTopicsRequestTopic()
	row.Topic, row.NumPartitions, row.ReplicationFactor = t.Name, int32(t.Partitions), int16(t.Replication)
	for _, key := range slices.Sorted(maps.Keys(configs)) {
		row.Configs = append(row.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(configs[key])})
	}
	for {
		bounded, cancel := context.WithTimeoutCause(ctx, createTimeout, kafka.NotController)
		err := elected(bounded)
		cancel()
		if err != nil {
			return err
		}
		req := kmsg.NewPtrCreateTopicsRequest()
		req.SetVersion(createTopicsVersion)
		req.TimeoutMillis, req.Topics = int32(createTimeout.Milliseconds()), []kmsg.CreateTopicsRequestTopic{row}
		answer, err := conn.Request(ctx, req)
		if err != nil {
			return err
		}
		resp, ok := answer.(*kmsg.CreateTopicsResponse)
		if !ok || len(resp.Topics) != 1 {
			return fmt.Errorf("answered by a %T that is not about one topic", answer)
		}
		got := resp.Topics[0]
		switch code := kafka.ErrorCode(got.ErrorCode); {
		case code == kafka.NoError:
			return nil
		case code == kafka.NotController:
		case got.ErrorMessage != nil:
			return fmt.Errorf("%w: %s", code, *got.ErrorMessage)
		default:
			return code
		}
	}
}
