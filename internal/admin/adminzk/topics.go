package adminzk

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// TopicPlanner returns a planner for one new topic, with those of brokers that are
// registered. If the name is taken, the error wraps TOPIC_ALREADY_EXISTS.
func TopicPlanner(ctx context.Context, z Reader, name string, brokers []kafka.Broker, random func(int) int) (*topicplan.Planner, error) {
	p, taken, err := TopicsPlanner(ctx, z, []string{name}, brokers, random)
	if err := cmp.Or(err, taken[name]); err != nil {
		return nil, err
	}
	return p, nil
}

// TopicsPlanner is like TopicPlanner for one or more topics. It has an error in taken for each name that is.
func TopicsPlanner(ctx context.Context, z Reader, names []string, brokers []kafka.Broker, random func(int) int) (_ *topicplan.Planner, taken map[string]error, _ error) {
	var reads []zkpaths.Read
	for _, name := range names {
		reads = append(reads, zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.DeleteTopicPath(name)}, zkpaths.Read{Op: zkpaths.Exists, Path: zkpaths.TopicPath(name)})
	}
	reads = append(reads, zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs})
	mayCollide := slices.ContainsFunc(names, topicplan.MayCollide)
	if mayCollide {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.BrokerTopics})
	}
	nodes, err := z.Read(ctx, reads)
	if err != nil {
		return nil, nil, fmt.Errorf("look for topic %s: %w", humanize.List(names), err)
	}
	taken = map[string]error{}
	for i, name := range names {
		if nodes[2*i].Code == zkpaths.OK {
			taken[name] = topicplan.Deleting(name)
		} else if nodes[2*i+1].Code == zkpaths.OK {
			taken[name] = topicplan.Exists(name)
		}
	}
	lists := nodes[2*len(names):]
	var topics []string
	if mayCollide {
		topics = slices.Sorted(slices.Values(lists[1].Children))
	}
	p := &topicplan.Planner{Rand: random, Seek: func(from string) string {
		if i, _ := slices.BinarySearch(topics, from); i < len(topics) {
			return topics[i]
		}
		return ""
	}}
	for _, b := range brokers {
		if slices.Contains(lists[0].Children, strconv.Itoa(int(b.ID))) {
			p.Brokers = append(p.Brokers, b)
		}
	}
	return p, taken, nil
}
