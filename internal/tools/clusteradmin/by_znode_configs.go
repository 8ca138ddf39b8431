package clusteradmin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// path returns the entity's path below /config.
func (e entity) path() string {
	if e.topic != "" {
		return "topics/" + e.topic
	}
	return fmt.Sprintf("brokers/%d", e.broker)
}

// configuredBrokers includes brokers that are down.
func (a ByZnode) configuredBrokers(ctx context.Context) (entities []entity, _ error) {
	names, err := adminzk.Children(ctx, a.Store, zkpaths.ConfigBrokers)
	for _, name := range names {
		if id, ok := zkpaths.ParseBrokerID(name); ok { // reassignments do not throttle <default>
			entities = append(entities, entity{broker: id})
		}
	}
	return entities, err
}

func (a ByZnode) editThrottles(ctx context.Context, entities []entity, edit editFunc) (done []configEdit, _ error) {
	edits := make([]adminzk.Edit, len(entities))
	for i, e := range entities {
		var latest configEdit
		path := zkpaths.EntityConfigPath(e.path())
		change := func(before map[string]string) (map[string]string, error) {
			var changed bool
			if latest, changed = edit.try(e, path, before); !changed {
				return nil, adminzk.ErrSkip
			}
			return latest.after, nil
		}
		edits[i] = adminzk.Edit{Path: path, Change: change, Written: func() { done = append(done, latest) }}
	}
	err := adminzk.AlterConfigs(ctx, a.Store, edits...)
	return done, err
}

// MinISR returns each topic's own value, or else a leader's dynamic value, or else that of all brokers.
func (a ByZnode) MinISR(ctx context.Context, topics []Topic) (map[string]int, error) {
	names, err := adminzk.Children(ctx, a.Store, zkpaths.ConfigBrokers)
	if err != nil {
		return nil, err
	}
	paths := make([]string, len(names))
	for i, name := range names {
		paths[i] = zkpaths.ConfigBrokers + "/" + name
	}
	sets, err := adminzk.Configs(ctx, a.Store, paths...)
	if err != nil {
		return nil, err
	}
	byPath := map[string]map[string]string{}
	for i, set := range sets {
		byPath[paths[i]] = set
	}
	least := map[string]int{}
	for _, t := range topics {
		value, from := setting.InForce(MinISRKey, setting.Levels{Topic: t.Config, Broker: byPath[zkpaths.BrokerConfigPath(t.AnyLeader())], Cluster: byPath[adminzk.AllBrokers]})
		if n, err := strconv.Atoi(value); err == nil && from != setting.BuiltIn {
			least[t.Name] = n
		}
	}
	return least, nil
}

// MinISRKey is the key of a topic's minimum ISR.
const MinISRKey = "min.insync.replicas"
