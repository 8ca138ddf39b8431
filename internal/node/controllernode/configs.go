package controllernode

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// topicConfigs implements endpoint.Configs on ZooKeeper (spec/admin-api.md §7).
type topicConfigs struct {
	store adminzk.Store
}

func (r topicConfigs) Topic(ctx context.Context, topic string) (map[string]string, error) {
	nodes, err := r.store.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.TopicPath(topic)},
		{Op: zkpaths.GetData, Path: zkpaths.TopicConfigPath(topic)}})
	if err != nil {
		return nil, fmt.Errorf("read the configuration of topic %s: %w", topic, err)
	}
	if nodes[0].Code == zkpaths.NoNode {
		return nil, fmt.Errorf("topic %s: %w", topic, kafka.UnknownTopicOrPartition)
	}
	return adminzk.ConfigOf(zkpaths.TopicConfigPath(topic), nodes[1])
}

func (r topicConfigs) Alter(ctx context.Context, changes []endpoint.ConfigEdit, validateOnly bool) []error {
	edits := make([]adminzk.Edit, len(changes))
	for i, c := range changes {
		edits[i] = adminzk.Edit{Path: adminzk.AllBrokers, Change: c.Change}
		if c.Topic != "" {
			edits[i] = adminzk.TopicEdit(c.Topic, c.Change)
		}
		if validateOnly {
			edits[i] = edits[i].ValidateOnly()
		}
	}
	return adminzk.AlterEach(ctx, r.store, edits)
}

func (r topicConfigs) BrokerDefaults(ctx context.Context) (map[string]string, error) {
	sets, err := adminzk.Configs(ctx, r.store, adminzk.AllBrokers)
	if err != nil {
		return nil, err
	}
	return sets[0], nil
}

func (topicConfigs) BrokerKeys() endpoint.ConfigKeys { return brokerport.KeysOfAllBrokers() }
