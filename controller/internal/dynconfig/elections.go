package dynconfig

import (
	"context"
	"sync"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Whether an election may be unclean.

// UncleanConfigs reads the configuration of the topics whose election depends on it, and returns a lookup.
func (w *Watcher) UncleanConfigs(ctx context.Context, ps []*statemachine.Partition, zk statemachine.States,
	s statemachine.Strategy) (func(string) (bool, error), error) {
	var topics []string
	allowed, failed := map[string]bool{}, map[string]error{}
	for _, p := range ps {
		st := zk[p]
		name := p.TopicPartition.Topic
		if _, seen := allowed[name]; seen || st.Err != nil || !w.State.NeedsUncleanConfig(p, st.Leadership, s) {
			continue
		}
		allowed[name] = false
		topics = append(topics, name)
	}
	reads := zkclient.ReadsOf(zkpaths.GetData, topics, zkpaths.TopicConfigPath)
	var ballot uncleanBallot
	if w.Settings.Dedicated && len(topics) > 0 {
		ballot = w.votes.NewBallot(w.Settings.Unclean())
		reads = append(reads, ballot.Reads...)
	}
	nodes, err := w.ZKClient.Read(ctx, reads)
	if err != nil {
		return nil, err
	}
	byDefault := sync.OnceValue(func() bool {
		if !w.Settings.Dedicated {
			return w.UncleanDefault()
		}
		return w.votes.Allow(ballot, nodes[len(topics):])
	})
	for i, name := range topics {
		if allowed[name], err = w.uncleanAllowed(reads[i].Path, nodes[i], byDefault); err != nil {
			failed[name] = err
		}
	}
	return func(topic string) (bool, error) { return allowed[topic], failed[topic] }, nil
}

// uncleanAllowed reports whether the topic with the configuration n allows unclean elections. It calls byDefault if
// the topic has no value of its own.
func (w *Watcher) uncleanAllowed(path string, n zkpaths.Node, byDefault func() bool) (bool, error) {
	if n.Code != zkpaths.OK && n.Code != zkpaths.NoNode {
		return false, n.Error(path)
	}
	if allowed, from := setting.Unclean(setting.Levels{Topic: w.Damage.DecodeConfig(path, n)}); from == setting.Topic {
		return allowed, nil
	}
	return byDefault(), nil
}

// UncleanDefault reports whether topics without an override allow unclean elections, for a controller that runs in a
// broker (spec/controller.md §7.14).
func (w *Watcher) UncleanDefault() bool {
	allowed, _ := setting.Unclean(setting.Levels{Broker: w.own, Cluster: w.all, File: fileWith(w.Settings.UncleanElection)})
	return allowed
}

// AwaitsUncleanVotes reports whether an unclean election was left out that the next Clearance may allow.
func (w *Watcher) AwaitsUncleanVotes() bool {
	return w.votes.Awaited(w.Settings.Unclean(), w.Settings.AwaitsFirstAnswer)
}

// ReconsiderUnclean queues elections if the brokers have prevented an unclean one, and allow it now.
func (w *Watcher) ReconsiderUnclean(ctx context.Context) (elects bool, err error) {
	if !w.votes.Prevented() {
		return false, nil
	}
	ballot := w.votes.NewBallot(w.Settings.Unclean())
	nodes, err := w.ZKClient.Read(ctx, ballot.Reads)
	if err != nil || !w.votes.Reconsider(ballot, nodes) {
		return false, err
	}
	w.Log.Info("unclean leader elections are allowed by default now")
	w.Queue.Put(events.UncleanElectionEnabled{})
	return true, nil
}
