package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// one returns a topic. It fails if the topic is missing, unreadable or being deleted.
func (a byZnode) one(ctx context.Context, name string) (topicView, error) {
	topics, err := readTopics(ctx, a.z, zkmeta.Selection{Names: []string{name}})
	switch {
	case err != nil:
		return topicView{}, err
	case len(topics) == 0:
		return topicView{}, errTopicMissing
	case topics[0].Error != "":
		return topicView{}, errors.New(topics[0].Error)
	case topics[0].Deleting:
		return topicView{}, errors.New("the topic is marked for deletion")
	}
	return topics[0], nil
}

func (a byZnode) create(ctx context.Context, t newTopic) error {
	brokers, err := a.candidates(ctx, t.rows)
	if err != nil {
		return err
	}
	planner, err := adminzk.TopicPlanner(ctx, a.z, t.name, brokers, rand.IntN)
	if err != nil {
		return topicError(err)
	}
	planner.DefaultPartitions, planner.DefaultReplication = int32(a.defaultPartitions), int16(a.defaultReplication)
	// The configuration is left to checkConfig, which finds out whether there is tiered storage.
	req := events.NewTopic{Name: t.name, Partitions: int32(t.partitions), ReplicationFactor: int16(t.factor)}
	if t.rows != nil {
		req.Assignment = map[int32][]kafka.BrokerID{}
		for i, row := range t.rows {
			req.Assignment[int32(i)] = row
		}
	}
	payload := zkpaths.Topic{Version: zkpaths.TopicVersion(a.version)}
	if payload.Partitions, err = planner.Topic(req); err != nil {
		return responseError(apierror.Fields(err))
	}
	if err := a.checkConfig(ctx, nil, t.config); err != nil {
		return err
	}
	return topicError(adminzk.CreateTopic(ctx, a.z, t.name, payload, kafka.UnderstoodTopicConfigs(t.config), cmp.Or(t.id, cluster.RandomTopicID())))
}

// candidates returns the brokers for automatic placement, or nil if the user gave an assignment.
func (a byZnode) candidates(ctx context.Context, assignment [][]kafka.BrokerID) ([]kafka.Broker, error) {
	if assignment != nil {
		return nil, nil
	}
	brokers, _, err := adminzk.Brokers(ctx, a.z)
	if err == nil && len(brokers) == 0 {
		err = errors.New("no broker is registered; start brokers, or give --replica-assignment")
	}
	return brokers, err
}

// addPartitions follows spec/admin-api.md §4. The write is conditional, so that
// a move the controller begins meanwhile is not undone.
func (a byZnode) addPartitions(ctx context.Context, name string, count int, rows [][]kafka.BrokerID) error {
	for range 5 {
		t, err := a.one(ctx, name)
		if err != nil {
			return err
		}
		brokers, brokersErr := a.candidates(ctx, rows)
		planner, payload := topicplan.Planner{Brokers: brokers, AllowUnknown: true}, t.payload
		req := events.MorePartitions{Topic: name, Count: int32(count), Assignment: rows[min(len(t.Partitions), len(rows)):]}
		more, err := planner.MorePartitions(req, payload.Partitions)
		if errors.Is(err, kafka.ReassignmentInProgress) {
			return errkind.Refused.Errorf("%w; wait for it, or cancel", err)
		}
		if err != nil {
			return cmp.Or(brokersErr, responseError(apierror.Fields(err)))
		}
		payload.Partitions = append(payload.Partitions, more...)
		path := zkpaths.TopicPath(name)
		out, err := a.z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeTopic(payload), Version: t.version}})
		if err != nil {
			return fmt.Errorf("set %s: %w", path, err)
		}
		if out[0].Code != zkpaths.BadVersion {
			return out[0].Error(path)
		}
	}
	return errors.New("another client keeps changing the topic; try again")
}

// alterConfig rewrites the topic's overrides and notifies the brokers.
func (a byZnode) alterConfig(ctx context.Context, name string, set map[string]string, drop []string) error {
	if _, err := a.one(ctx, name); err != nil {
		return err
	}
	return adminzk.AlterConfigs(ctx, a.z, adminzk.TopicEdit(name, func(have map[string]string) (map[string]string, error) {
		config := map[string]string{}
		maps.Copy(config, have)
		maps.Copy(config, kafka.UnderstoodTopicConfigs(set))
		for _, key := range drop {
			if _, ok := config[key]; !ok {
				return nil, fmt.Errorf("the topic has no %s to delete", key)
			}
			delete(config, key)
		}
		return config, a.checkConfig(ctx, have, config)
	}))
}

// checkConfig refuses a configuration that a broker would ignore or fail on. Switching
// tiered storage on requires the topic that brokers with tiered storage create.
func (a byZnode) checkConfig(ctx context.Context, old, config map[string]string) error {
	wasOn, _ := kafka.ParseBool(old[kafka.RemoteStorage])
	if on, _ := kafka.ParseBool(config[kafka.RemoteStorage]); on && !wasOn {
		if _, tiered, err := adminzk.Get(ctx, a.z, zkpaths.TopicPath("__remote_log_metadata")); err != nil {
			return err
		} else if !tiered {
			return fmt.Errorf("configuration %s: ZooKeeper does not show whether the brokers have tiered storage; use --bootstrap-server", kafka.RemoteStorage)
		}
	}
	if why := kafka.CheckTieredTopicConfigs(config); why != "" {
		return errors.New(why)
	}
	return nil
}

// remove marks a topic for deletion. An existing mark is not an error (spec/admin-api.md §3).
func (a byZnode) remove(ctx context.Context, name string) error {
	if why := kafka.ValidTopicName(name); why != "" {
		return errors.New(why)
	}
	_, ok, err := adminzk.Get(ctx, a.z, zkpaths.TopicPath(name))
	if err != nil {
		return err
	}
	if !ok {
		return errTopicMissing
	}
	_, err = createOnly(ctx, a.z, zkpaths.DeleteTopicPath(name), nil)
	return err
}
