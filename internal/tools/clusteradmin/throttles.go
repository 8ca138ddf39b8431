package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kafka's tool sets these keys for a throttled move and removes them afterwards.
const (
	leaderReplicasKey   = reassignment.LeaderReplicasKey
	followerReplicasKey = reassignment.FollowerReplicasKey
	leaderRateKey       = "leader.replication.throttled.rate"
	followerRateKey     = "follower.replication.throttled.rate"
	logDirRateKey       = "replica.alter.log.dirs.io.max.bytes.per.second"
)

var throttleKeys = []string{leaderReplicasKey, followerReplicasKey, leaderRateKey, followerRateKey, logDirRateKey}

// NoThrottle is the rate of a reassignment without a limit.
const NoThrottle = -1

// entity is the owner of a dynamic configuration: a topic or, if topic is empty, a broker.
type entity struct {
	topic  string
	broker kafka.BrokerID
}

func (e entity) String() string {
	if e.topic != "" {
		return "topic " + e.topic
	}
	return fmt.Sprintf("broker %d", e.broker)
}

// editFunc changes an entity's settings in place. It is called again if another
// client wrote first.
type editFunc func(e entity, settings map[string]string)

// configEdit is a change of one entity's settings.
type configEdit struct {
	entity        entity
	where         string // the entity or its znode, for messages
	before, after map[string]string
}

// try applies edit to a copy of before and reports whether that changed it.
func (edit editFunc) try(e entity, where string, before map[string]string) (configEdit, bool) {
	after := map[string]string{}
	maps.Copy(after, before)
	edit(e, after)
	return configEdit{e, where, before, after}, !maps.Equal(before, after)
}

// throttles has the values to set, by entity and key.
type throttles map[entity]map[string][]string

// throttlesFor limits the current replicas as leaders and the new ones as
// followers, and sets the rate on those of their brokers that are live.
func throttlesFor(moves []zkpaths.Reassignment, topics TopicIndex, live map[kafka.BrokerID]placement.BrokerRack, rate int64) throttles {
	value := []string{strconv.FormatInt(rate, 10)}
	t, rates := throttles{}, map[string][]string{leaderRateKey: value, followerRateKey: value}
	replicas := reassignment.ThrottledReplicas{}
	for _, m := range moves {
		p, _ := topics.partition(m.Partition)
		sources := p.Assignment().Original()
		replicas.Add(m.Partition, sources, m.Replicas)
		for _, id := range slices.Concat(sources, m.Replicas) {
			if _, ok := live[id]; ok {
				t[entity{broker: id}] = rates
			}
		}
	}
	for topic, lists := range replicas {
		t[entity{topic: topic}] = lists
	}
	return t
}

// set is an editFunc.
func (t throttles) set(e entity, settings map[string]string) {
	for key, values := range t[e] {
		if e.topic == "" {
			settings[key] = values[0]
		} else {
			settings[key] = reassignment.JoinThrottled(settings[key], values)
		}
	}
}

// undoTimeout limits each batch that restores the settings after a failure.
const undoTimeout = 5 * time.Second

// startThrottled sets the throttles before it starts the moves, so that none runs unlimited.
// It restores the old settings if it is certain that no move began.
func startThrottled(ctx context.Context, admin Admin, moves []zkpaths.Reassignment, t throttles) (results []Result, _ error) {
	before := map[entity]map[string]string{}
	_, err := admin.editThrottles(ctx, slices.Collect(maps.Keys(t)), func(e entity, settings map[string]string) {
		// Noted before the write, which may take effect even if it reports an error.
		if edit, changed := editFunc(t.set).try(e, "", maps.Clone(settings)); changed {
			before[e] = edit.before
		}
		t.set(e, settings)
	})
	if err == nil {
		results, err = admin.StartMoves(ctx, moves)
		if Failures(results) < len(results) || OutcomeUnknown(ctx, err) {
			if err != nil {
				err = fmt.Errorf(`%w; the throttles stay until "reassign verify" removes them`, err)
			}
			return results, err
		}
	}
	ctx, cancel := ctxtime.WithRenewableTimeout(context.WithoutCancel(ctx), undoTimeout, nil) // also after a signal
	defer cancel()
	_, undoErr := admin.editThrottles(ctx, slices.Collect(maps.Keys(before)), func(e entity, settings map[string]string) {
		for key := range t[e] {
			delete(settings, key)
			if value, ok := before[e][key]; ok {
				settings[key] = value
			}
		}
	})
	if undoErr != nil {
		err = errors.Join(err, fmt.Errorf(`throttles are left, which "reassign verify" removes: %w`, undoErr))
	}
	return results, err
}

// dropThrottles removes the throttles of the topics and of all brokers. It
// returns a line for each entity that had some, even along with an error.
func dropThrottles(ctx context.Context, admin Admin, topics []Topic) (lines []string, _ error) {
	entities, err := admin.configuredBrokers(ctx)
	if err != nil {
		return nil, err
	}
	edits, err := admin.editThrottles(ctx, append(entities, topicEntities(topics)...), func(_ entity, settings map[string]string) {
		for _, key := range throttleKeys {
			delete(settings, key)
		}
	})
	for _, edit := range edits {
		line := edit.where + ": throttle removed:"
		for _, key := range throttleKeys {
			if value, ok := edit.before[key]; ok {
				line += " " + key + "=" + value
			}
		}
		lines = append(lines, line)
	}
	return lines, err
}

// topicEntities returns the topics that could be read.
func topicEntities(topics []Topic) (entities []entity) {
	for _, t := range topics {
		if t.Error == "" {
			entities = append(entities, entity{topic: t.Name})
		}
	}
	return entities
}
