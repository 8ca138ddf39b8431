package controller

import (
	"context"
	"fmt"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// configWatch tracks /config/changes. In Kafka the broker watches it and informs its controller; a standalone
// controller has to watch it itself (spec/admin-api.md §7.1).
type configWatch struct {
	// seen holds the notifications of the last listing by name, not as the highest
	// number: a znode created by hand must not hide all later ones.
	seen map[string]bool
	// unclean is the dynamic broker setting for unclean elections, or nil if there is none.
	unclean *bool
}

// defaultBroker is the entity that stands for all brokers.
const defaultBroker = "brokers/<default>"

// uncleanDefault reports whether topics without an override allow unclean elections. The dynamic setting for this
// broker id wins over the cluster-wide one, which wins over Options (spec/controller.md §7.14).
func (c *Controller) uncleanDefault() bool {
	if c.configs.unclean != nil {
		return *c.configs.unclean
	}
	return c.opts.UncleanElection
}

func (c *Controller) brokerConfigReads() []zkpaths.Read {
	return []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.EntityConfigPath(defaultBroker)}, {Op: zkpaths.GetData, Path: zkpaths.BrokerConfigPath(c.opts.ID)}}
}

// loadBrokerConfigs reads the dynamic broker configuration. Unreadable znodes are reported and ignored.
func (c *Controller) loadBrokerConfigs(ctx context.Context) error {
	reads := c.brokerConfigReads()
	nodes, err := c.read(ctx, reads)
	if err != nil {
		return fmt.Errorf("loading the configuration of brokers: %w", err)
	}
	c.configs.unclean = nil
	for i, n := range nodes {
		if n.Code != zkpaths.OK {
			continue
		}
		config, err := zkpaths.DecodeConfig(reads[i].Path, n.Data)
		if err != nil {
			c.report(err)
			continue
		}
		c.repaired(reads[i].Path)
		if value, ok := config[uncleanKey]; ok {
			allowed, _ := kafka.ParseBool(value)
			c.configs.unclean = &allowed
		}
	}
	return nil
}

// brokerConfigChanged reloads the configuration and queues elections if unclean ones have become allowed.
func (c *Controller) brokerConfigChanged(ctx context.Context) error {
	was := c.uncleanDefault()
	if err := c.loadBrokerConfigs(ctx); err != nil {
		return err
	}
	if was || !c.uncleanDefault() {
		return nil
	}
	c.log.Info("unclean leader elections are allowed by default now")
	c.queue.Put(events.UncleanElectionEnabled{})
	return nil
}

// startConfigWatch arms the watch. What is there already needs no handling: a
// new controller reads a topic's configuration when an election depends on it.
func (c *Controller) startConfigWatch(ctx context.Context) error {
	names, _, err := c.listChildren(ctx, zkpaths.ConfigChanges)
	if err != nil {
		return err
	}
	c.repaired(zkpaths.ConfigChanges)
	c.configs.seen = setOf(names)
	return c.brokerConfigChanged(ctx) // it may have changed since it was loaded, unseen
}

// onConfigChange reads new notifications and queues elections where unclean ones have become allowed
// (spec/controller.md §7.14). A notification that fails is retried. Brokers delete the notifications.
func (c *Controller) onConfigChange(ctx context.Context, _ events.ConfigChange) error {
	names, exists, err := c.listChildren(ctx, zkpaths.ConfigChanges)
	if err != nil || !exists {
		return err
	}
	c.repaired(zkpaths.ConfigChanges)
	c.forgetUnlistedReports(zkpaths.ConfigChanges, names)
	var fresh []string
	for _, name := range names {
		if _, ok := zkpaths.SequenceNumber(zkpaths.ConfigChangePath(name), zkpaths.ConfigChangePrefix); ok && !c.configs.seen[name] {
			fresh = append(fresh, name)
		}
	}
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, fresh, zkpaths.ConfigChangePath, false))
	if err != nil {
		return err
	}
	seen, followed := setOf(names), map[string]bool{}
	var failed error
	for i, n := range nodes {
		err := c.followConfigChange(ctx, zkpaths.ConfigChangePath(fresh[i]), n, followed)
		if isFatal(err) {
			return err
		}
		if err != nil {
			delete(seen, fresh[i])
			failed = err
		}
	}
	c.configs.seen = seen
	return failed
}

// followConfigChange reloads the entity that a notification names, unless it is in followed.
func (c *Controller) followConfigChange(ctx context.Context, path string, n zkpaths.Node, followed map[string]bool) error {
	switch n.Code {
	case zkpaths.OK:
	case zkpaths.NoNode:
		return nil // purged
	default:
		return c.denied(path, n)
	}
	change, err := zkpaths.DecodeConfigChange(path, n.Data)
	if err != nil {
		c.report(err)
		return nil
	}
	c.repaired(path)
	entity := change.EntityPath
	topic, isTopic := strings.CutPrefix(entity, "topics/")
	switch {
	case followed[entity]:
		return nil
	case entity == defaultBroker, zkpaths.EntityConfigPath(entity) == zkpaths.BrokerConfigPath(c.opts.ID):
		err = c.brokerConfigChanged(ctx)
	case isTopic && c.state.Topic(topic) != nil:
		err = c.topicConfigChanged(ctx, topic)
	}
	followed[entity] = err == nil
	return err
}

func (c *Controller) topicConfigChanged(ctx context.Context, topic string) error {
	path := zkpaths.TopicConfigPath(topic)
	n, err := c.readOne(ctx, zkpaths.GetData, path, false)
	if err != nil || n.Code == zkpaths.NoNode {
		return err
	}
	if n.Code != zkpaths.OK {
		return c.denied(path, n)
	}
	if allowed, err := c.uncleanAllowed(path, n); !allowed {
		return err
	}
	c.repeats.Log(c.log.WithField("topic", topic), logrus.InfoLevel, "unclean leader elections are allowed for the topic now")
	c.queue.Put(events.TopicUncleanElectionEnabled{Topic: topic})
	return nil
}

// onUncleanElectionEnabled retries the elections of all leaderless partitions (spec/controller.md §7.14).
func (c *Controller) onUncleanElectionEnabled(ctx context.Context, _ events.UncleanElectionEnabled) error {
	return c.triggerOnline(ctx, "")
}

func (c *Controller) onTopicUncleanElectionEnabled(ctx context.Context, e events.TopicUncleanElectionEnabled) error {
	return c.triggerOnline(ctx, e.Topic)
}

// uncleanConfigs reads the configuration of the topics whose election depends on it, and returns a lookup.
func (c *Controller) uncleanConfigs(ctx context.Context, ps []*statemachine.Partition, zk map[*statemachine.Partition]statemachine.ZKState, s statemachine.Strategy) (func(string) (bool, error), error) {
	var topics []string
	allowed, failed := map[string]bool{}, map[string]error{}
	for _, p := range ps {
		st := zk[p]
		name := p.TopicPartition.Topic
		if _, seen := allowed[name]; seen || st.Err != nil || !c.state.NeedsUncleanConfig(p, st.Leadership, s) {
			continue
		}
		allowed[name] = false
		topics = append(topics, name)
	}
	reads := readsOf(zkpaths.GetData, topics, zkpaths.TopicConfigPath, false)
	nodes, err := c.read(ctx, reads)
	if err != nil {
		return nil, err
	}
	for i, name := range topics {
		if allowed[name], err = c.uncleanAllowed(reads[i].Path, nodes[i]); err != nil {
			failed[name] = err
		}
	}
	return func(topic string) (bool, error) { return allowed[topic], failed[topic] }, nil
}

// uncleanKey is the configuration that lets a leader be elected outside the ISR.
const uncleanKey = "unclean.leader.election.enable"

func (c *Controller) uncleanAllowed(path string, n zkpaths.Node) (bool, error) {
	if n.Code == zkpaths.NoNode {
		return c.uncleanDefault(), nil
	}
	if n.Code != zkpaths.OK {
		return false, n.Error(path)
	}
	config, err := zkpaths.DecodeConfig(path, n.Data)
	if err != nil {
		// Unreadable overrides count as none, as in Kafka; but they are reported.
		c.report(err)
		return c.uncleanDefault(), nil
	}
	c.repaired(path)
	if config[uncleanKey] == "" {
		return c.uncleanDefault(), nil
	}
	allowed, _ := kafka.ParseBool(config[uncleanKey])
	return allowed, nil
}
