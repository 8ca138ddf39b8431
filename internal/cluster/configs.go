package cluster

import (
	"context"
	"fmt"
	"sync/atomic"

	"github.com/zkcontroller/zkcontroller/brokerport"
	"github.com/zkcontroller/zkcontroller/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// topicConfigs is the endpoint's way to configurations: any broker reads and
// writes them itself, the controller's loop is not asked (spec/admin-api.md §7).
type topicConfigs struct {
	session *atomic.Pointer[zkstore.Session]
}

// Topic gives the keys set for a topic.
func (r topicConfigs) Topic(ctx context.Context, topic string) (map[string]string, error) {
	nodes, err := r.session.Load().Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.TopicPath(topic)},
		{Op: zkpaths.GetData, Path: zkpaths.TopicConfigPath(topic)}})
	if err != nil {
		return nil, fmt.Errorf("read the configuration of topic %s: %w", topic, err)
	}
	if nodes[0].Code == zkpaths.NoNode {
		return nil, fmt.Errorf("topic %s: %w", topic, kafka.UnknownTopicOrPartition)
	}
	return znodes.ConfigOf(zkpaths.TopicConfigPath(topic), nodes[1])
}

// AlterTopic replaces a topic's keys and tells all brokers.
func (r topicConfigs) AlterTopic(ctx context.Context, topic string, change func(map[string]string) (map[string]string, error)) error {
	return znodes.AlterConfigs(ctx, r.session.Load(), znodes.TopicEdit(topic, change))
}

// BrokerDefaults gives the dynamic configuration of all brokers.
func (r topicConfigs) BrokerDefaults(ctx context.Context) (map[string]string, error) {
	sets, err := znodes.Configs(ctx, r.session.Load(), znodes.AllBrokers)
	if err != nil {
		return nil, err
	}
	return sets[0], nil
}

// BrokerKeys are the keys that it may have.
func (topicConfigs) BrokerKeys() endpoint.ConfigKeys { return brokerport.KeysOfAllBrokers() }

// AlterBrokerDefaults replaces that, and tells all brokers.
func (r topicConfigs) AlterBrokerDefaults(ctx context.Context, change func(map[string]string) (map[string]string, error)) error {
	return znodes.AlterConfigs(ctx, r.session.Load(), znodes.Edit{Path: znodes.AllBrokers, Change: change})
}
