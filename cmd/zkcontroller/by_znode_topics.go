package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/internal/adminzk"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// one returns a topic that can be changed.
func (a byZnode) one(ctx context.Context, name string) (topicView, error) {
	topics, err := readTopics(ctx, a.z, []string{name}, false)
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

// create follows spec/admin-api.md §2: checks in that order, then the
// topic with its configuration.
func (a byZnode) create(ctx context.Context, t newTopic) error {
	brokers, _, err := readBrokers(ctx, a.z)
	if err != nil {
		return err
	}
	rows := t.rows
	if rows == nil {
		if rows, err = a.place(brokers, t); err != nil {
			return err
		}
	}
	nodes, err := a.z.Read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.DeleteTopicPath(t.name)},
		{Op: zkpaths.Exists, Path: zkpaths.TopicPath(t.name)}, {Op: zkpaths.GetChildren, Path: zkpaths.BrokerTopics}})
	switch {
	case err != nil:
		return fmt.Errorf("look for topic %s: %w", t.name, err)
	case nodes[0].Code == zkpaths.OK:
		return errTopicDeleting
	case nodes[1].Code == zkpaths.OK:
		return errTopicExists
	}
	metric := strings.NewReplacer(".", "_")
	for _, other := range nodes[2].Children {
		if metric.Replace(other) == metric.Replace(t.name) {
			return fmt.Errorf("the name collides with topic %s in the names of metrics, where '.' and '_' are the same", other)
		}
	}
	payload := zkpaths.Topic{Version: zkpaths.TopicVersion(a.version)}
	for i, row := range rows {
		if err := checkRow(row, len(rows[0])); err != nil {
			return fmt.Errorf("partition %d: %w", i, err)
		}
		payload.Partitions = append(payload.Partitions, zkpaths.PartitionAssignment{Partition: int32(i),
			ReplicaAssignment: kafka.ReplicaAssignment{Replicas: row}})
	}
	if err := checkConfigIn(ctx, a.z, t.config); err != nil {
		return err
	}
	return adminzk.CreateTopic(ctx, a.z, t.name, payload, kafka.UnderstoodTopicConfigs(t.config), assembly.RandomTopicID())
}

func (a byZnode) place(brokers []zkpaths.Registration, t newTopic) ([][]kafka.BrokerID, error) {
	partitions, factor := t.partitions, t.factor
	if partitions == -1 {
		partitions = a.defaultPartitions
	}
	if factor == -1 {
		factor = a.defaultReplication
	}
	if len(brokers) == 0 {
		return nil, errors.New("no broker is registered, so replicas have no place; start brokers, or give --replica-assignment")
	}
	racks := brokerRacks(brokers)
	m, err := reassign.AutoAssign(racks, partitions, factor, a.random(len(racks)), a.random(len(racks)), 0)
	if err != nil {
		return nil, err
	}
	return rowsOf(m), nil
}

func rowsOf(m map[int32][]kafka.BrokerID) [][]kafka.BrokerID {
	rows := make([][]kafka.BrokerID, 0, len(m))
	for _, p := range slices.Sorted(maps.Keys(m)) {
		rows = append(rows, m[p])
	}
	return rows
}

func brokerRacks(brokers []zkpaths.Registration) []reassign.BrokerRack {
	var racks []reassign.BrokerRack
	for _, b := range brokers {
		racks = append(racks, reassign.BrokerRack{ID: b.ID, Rack: b.Rack, HasRack: b.HasRack})
	}
	return racks
}

// addPartitions follows spec/admin-api.md §4. The write is conditional, so that
// a move the controller begins meanwhile is not undone.
func (a byZnode) addPartitions(ctx context.Context, name string, count int, rows [][]kafka.BrokerID) error {
	for range 5 {
		t, err := a.one(ctx, name)
		if err != nil {
			return err
		}
		have := len(t.Partitions)
		first, ok := t.find(0)
		switch {
		case !ok:
			return errors.New("partition 0 is missing from the topic's znode; repair it first")
		case slices.ContainsFunc(t.Partitions, func(p partitionView) bool { return p.assignment().Reassigning() }):
			return refused("a partition of the topic is being reassigned; wait for it, or cancel")
		case count <= have:
			return fmt.Errorf("the topic has %d partitions; %d would not be more", have, count)
		}
		fresh := rows
		if rows != nil {
			fresh = rows[have:]
		} else if fresh, err = a.more(ctx, first, count-have, have); err != nil {
			return err
		}
		payload := t.payload
		for i, row := range fresh {
			if err := checkRow(row, len(first.Replicas)); err != nil {
				return fmt.Errorf("partition %d: %w", have+i, err)
			}
			payload.Partitions = append(payload.Partitions, zkpaths.PartitionAssignment{Partition: int32(have + i),
				ReplicaAssignment: kafka.ReplicaAssignment{Replicas: row}})
		}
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

func (a byZnode) more(ctx context.Context, first partitionView, count, have int) ([][]kafka.BrokerID, error) {
	brokers, _, err := readBrokers(ctx, a.z)
	if err != nil {
		return nil, err
	}
	if len(brokers) == 0 {
		return nil, errors.New("no broker is registered; start brokers, or give --replica-assignment")
	}
	start := slices.IndexFunc(brokers, func(b zkpaths.Registration) bool { return len(first.Replicas) > 0 && b.ID >= first.Replicas[0] })
	start = max(start, 0)
	m, err := reassign.AutoAssign(brokerRacks(brokers), count, len(first.Replicas), start, start, int32(have))
	if err != nil {
		return nil, err
	}
	return rowsOf(m), nil
}

// alterConfig rewrites the topic's overrides and tells the brokers.
func (a byZnode) alterConfig(ctx context.Context, name string, set map[string]string, drop []string) error {
	if _, err := a.one(ctx, name); err != nil {
		return err
	}
	return assembly.AlterTopicConfig(ctx, a.z, name, func(have map[string]string) (map[string]string, error) {
		config := map[string]string{}
		maps.Copy(config, have)
		maps.Copy(config, kafka.UnderstoodTopicConfigs(set))
		for _, key := range drop {
			if _, ok := config[key]; !ok {
				return nil, fmt.Errorf("the topic has no %s to delete", key)
			}
			delete(config, key)
		}
		if tiered, _ := kafka.ParseBool(have[kafka.RemoteStorage]); tiered { // then these brokers have it
			if why := kafka.CheckTieredTopicConfigs(config); why != "" {
				return nil, errors.New(why)
			}
			return config, nil
		}
		return config, checkConfigIn(ctx, a.z, config)
	})
}

// checkConfig refuses what a broker would ignore or choke on.
func checkConfig(config map[string]string) error {
	if tiered, _ := kafka.ParseBool(config[kafka.RemoteStorage]); tiered {
		return fmt.Errorf("configuration %s: ZooKeeper does not show whether the brokers have tiered storage; use --bootstrap-server", kafka.RemoteStorage)
	}
	if why := kafka.CheckTopicConfigs(config); why != "" {
		return errors.New(why)
	}
	return nil
}

// remove marks a topic. Marked already is as good (spec/admin-api.md §3).
func (a byZnode) remove(ctx context.Context, name string) error {
	if why := kafka.ValidTopicName(name); why != "" {
		return errors.New(why)
	}
	_, ok, err := get(ctx, a.z, zkpaths.TopicPath(name))
	if err != nil {
		return err
	}
	if !ok {
		return errTopicMissing
	}
	_, err = createOnly(ctx, a.z, zkpaths.DeleteTopicPath(name), nil)
	return err
}
