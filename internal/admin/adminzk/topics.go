package adminzk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// TopicPlanner returns a planner for one new topic, with those of brokers that are
// registered. If the name is taken, the error wraps TOPIC_ALREADY_EXISTS.
func TopicPlanner(ctx context.Context, z Reader, name string, brokers []kafka.Broker, random func(int) int) (*topicplan.Planner, error) {
	reads := []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.DeleteTopicPath(name)}, {Op: zkpaths.Exists, Path: zkpaths.TopicPath(name)},
		{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}}
	if topicplan.MayCollide(name) {
		reads = append(reads, zkpaths.Read{Op: zkpaths.GetChildren, Path: zkpaths.BrokerTopics})
	}
	nodes, err := z.Read(ctx, reads)
	switch {
	case err != nil:
		return nil, fmt.Errorf("look for topic %s: %w", name, err)
	case nodes[0].Code == zkpaths.OK:
		return nil, topicplan.Deleting(name)
	case nodes[1].Code == zkpaths.OK:
		return nil, topicplan.Exists(name)
	}
	p := &topicplan.Planner{Rand: random, Seek: func(from string) (first string) {
		for _, topic := range nodes[3].Children {
			if topic >= from && (first == "" || topic < first) {
				first = topic
			}
		}
		return first
	}}
	for _, b := range brokers {
		if slices.Contains(nodes[2].Children, strconv.Itoa(int(b.ID))) {
			p.Brokers = append(p.Brokers, b)
		}
	}
	return p, nil
}

// CreateTopic writes a topic and its configuration atomically. If the name is taken, the error
// wraps TOPIC_ALREADY_EXISTS. A topic without an id gets id if any other topic has one: a
// ZooKeeper controller would add it later, but a KRaft controller gets stuck on such a topic.
func CreateTopic(ctx context.Context, z Store, name string, t zkpaths.Topic, config map[string]string, id kafka.TopicID) error {
	if t.ID.IsZero() {
		ids, err := idsInUse(ctx, z)
		if err != nil {
			return err
		}
		if ids {
			t.Version, t.ID = 3, id
		}
	}
	leftOver := false
	for range tries {
		writes := zkpaths.CreateTopic(name, t, config, leftOver)
		out, err := z.Transact(ctx, writes)
		if errors.Is(err, zkpaths.ErrUnknownOutcome) {
			out, err = lookUp(ctx, z, writes)
		}
		switch {
		case err != nil:
			return fmt.Errorf("create topic %s: %w", name, err)
		case out == nil: // the transaction was not applied
		case out[0].Code == zkpaths.NodeExists:
			leftOver = true // from an earlier topic of that name
		case out[0].Code == zkpaths.NoNode && leftOver:
			leftOver = false
		case out[1].Code == zkpaths.NodeExists:
			return topicplan.Exists(name)
		default:
			return creationError(writes, out)
		}
	}
	return errContended(zkpaths.TopicConfigPath(name))
}

// creationError returns why a transaction failed, or nil.
func creationError(writes []zkpaths.Write, out []zkpaths.Outcome) error {
	i := lostwrite.Refused(out)
	switch {
	case i < 0:
		return nil
	case out[i].Code == zkpaths.NoNode:
		return fmt.Errorf("create %s: its parent is missing; no broker or controller has prepared this ZooKeeper yet, start one", writes[i].Path)
	}
	return fmt.Errorf("create: %w", out[i].Error(writes[i].Path))
}

// lookUp returns the outcomes of a transaction whose response was lost, or nil if its last write
// is not in ZooKeeper.
func lookUp(ctx context.Context, z Store, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	last := writes[len(writes)-1]
	nodes, err := z.Read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: last.Path}})
	if err != nil || nodes[0].Code != zkpaths.OK || !bytes.Equal(nodes[0].Data, last.Data) {
		return nil, err
	}
	return make([]zkpaths.Outcome, len(writes)), nil
}

// sampleSize is how many topics are read first. If the cluster uses ids, that usually suffices.
const sampleSize = 20

// idsInUse reports whether any topic has an id.
func idsInUse(ctx context.Context, z Store) (bool, error) {
	names, err := Children(ctx, z, zkpaths.BrokerTopics)
	if err != nil {
		return false, err
	}
	for _, part := range [][]string{names[:min(sampleSize, len(names))], names[min(sampleSize, len(names)):]} {
		nodes, err := getAll(ctx, z, part, zkpaths.TopicPath)
		if err != nil {
			return false, fmt.Errorf("read the topics: %w", err)
		}
		for i, node := range nodes {
			if t, err := zkpaths.DecodeTopic(part[i], node.Data); node.Code == zkpaths.OK && err == nil && !t.ID.IsZero() {
				return true, nil
			}
		}
	}
	return false, nil
}
