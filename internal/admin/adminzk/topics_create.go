package adminzk

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// CreateTopic writes a topic and its configuration atomically. If the name is taken, the error
// wraps TOPIC_ALREADY_EXISTS. A topic without an id gets id if any other topic has one: a
// ZooKeeper controller would add it later, but a KRaft controller gets stuck on such a topic.
func CreateTopic(ctx context.Context, z Store, name string, t zkpaths.Topic, config map[string]string, id kafka.TopicID) error {
	return new(Creator).Create(ctx, z, []NewTopic{{Name: name, Node: t, Config: config, SpareID: id}})[name]
}

// NewTopic is a topic to write.
type NewTopic struct {
	Name    string
	Node    zkpaths.Topic
	Config  map[string]string
	SpareID kafka.TopicID // for a Node without an id, if other topics have one
}

// Creator creates the topics of one command, batch after batch.
type Creator struct {
	readAll bool // it has read every topic and found no id
}

// transactionBytes keeps a transaction of several topics far below ZooKeeper's limit of 1 MB for a request.
const transactionBytes = 128 << 10

// Create is like CreateTopic for distinct topics, and returns the error of each that failed. They share
// transactions, because the controller lists all topics after each.
func (c *Creator) Create(ctx context.Context, z Store, topics []NewTopic) map[string]error {
	var ids bool
	var idsErr error
	if slices.ContainsFunc(topics, func(t NewTopic) bool { return t.Node.ID.IsZero() }) {
		ids, idsErr = c.idsInUse(ctx, z)
	}
	all := make([]*creation, len(topics))
	for i, t := range topics {
		if ids && t.Node.ID.IsZero() {
			t.Node.Version, t.Node.ID = 3, t.SpareID
		}
		all[i] = &creation{NewTopic: t}
		all[i].prepare(false)
		if idsErr != nil {
			all[i].finish(idsErr)
		}
	}
	errs := map[string]error{}
	for {
		all = slices.DeleteFunc(all, func(t *creation) bool {
			if t.err != nil {
				errs[t.Name] = t.err
			}
			return t.finished
		})
		if len(all) == 0 {
			return errs
		}
		transact(ctx, z, fitting(all))
	}
}

// creation is the progress of one topic.
type creation struct {
	NewTopic
	writes   []zkpaths.Write // the configuration, then the topic
	leftOver bool            // an earlier topic of that name has left its configuration
	failures int
	finished bool
	err      error
}

func (t *creation) prepare(leftOver bool) {
	t.leftOver, t.writes = leftOver, zkpaths.CreateTopic(t.Name, t.Node, t.Config, leftOver)
}

func (t *creation) finish(err error) { t.finished, t.err = true, err }

// retry leaves the topic for another transaction, unless too many have failed because of it.
func (t *creation) retry(leftOver bool) {
	t.prepare(leftOver)
	if t.failures++; t.failures == tries {
		t.finish(errContended(zkpaths.TopicConfigPath(t.Name)))
	}
}

// refused handles the outcomes of the topic whose write failed a transaction.
func (t *creation) refused(out []zkpaths.Outcome) {
	switch {
	case out[0].Code == zkpaths.NodeExists:
		t.retry(true)
	case out[0].Code == zkpaths.NoNode && t.leftOver:
		t.retry(false)
	case out[1].Code == zkpaths.NodeExists:
		t.finish(topicplan.Exists(t.Name))
	default:
		t.finish(creationError(t.writes, out))
	}
}

// fitting returns the first topics that fit into one transaction, and at least one. Each failure halves the
// room, because a server with a lowered jute.maxbuffer drops the connection instead of refusing a large request.
func fitting(topics []*creation) []*creation {
	size, room := 0, transactionBytes>>topics[0].failures
	for i, t := range topics {
		for _, w := range t.writes {
			size += len(w.Path) + len(w.Data)
		}
		if size > room {
			return topics[:max(1, i)]
		}
	}
	return topics
}

// transact tries to create topics in one transaction. If one is refused, the others stay unfinished.
func transact(ctx context.Context, z Store, topics []*creation) {
	var writes []zkpaths.Write
	for _, t := range topics {
		writes = append(writes, t.writes...)
	}
	out, err := z.Transact(ctx, writes)
	if errors.Is(err, zkpaths.ErrUnknownOutcome) {
		if err = lookUp(ctx, z, topics); err == nil {
			return
		}
	}
	if err != nil {
		for _, t := range topics {
			t.finish(fmt.Errorf("create topic %s: %w", t.Name, err))
		}
		return
	}
	if at := lostwrite.Refused(out); at >= 0 {
		i := at / 2
		topics[i].refused(out[2*i : 2*i+2])
		return
	}
	for _, t := range topics {
		t.finish(nil)
	}
}

// creationError returns why a transaction was refused.
func creationError(writes []zkpaths.Write, out []zkpaths.Outcome) error {
	i := lostwrite.Refused(out)
	if out[i].Code == zkpaths.NoNode {
		return fmt.Errorf("create %s: its parent is missing; no broker or controller has prepared this ZooKeeper yet, start one", writes[i].Path)
	}
	return fmt.Errorf("create: %w", out[i].Error(writes[i].Path))
}

// lookUp finishes those topics of a transaction whose response was lost that are in ZooKeeper.
func lookUp(ctx context.Context, z Store, topics []*creation) error {
	nodes, err := getAll(ctx, z, topics, func(t *creation) string { return zkpaths.TopicPath(t.Name) })
	if err != nil {
		return err
	}
	for i, t := range topics {
		if nodes[i].Code == zkpaths.OK && bytes.Equal(nodes[i].Data, t.writes[1].Data) {
			t.finish(nil)
		} else {
			t.retry(t.leftOver)
		}
	}
	return nil
}

// sampleSize is how many topics are read first. If the cluster uses ids, that usually suffices.
const sampleSize = 20

// idsInUse reports whether any topic has an id. It reads all topics only once: a controller
// that begins to use ids later gives one to every topic, which the sample shows.
func (c *Creator) idsInUse(ctx context.Context, z Store) (bool, error) {
	names, err := Children(ctx, z, zkpaths.BrokerTopics)
	if err != nil {
		return false, err
	}
	if c.readAll {
		names = names[:min(sampleSize, len(names))]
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
	c.readAll = true
	return false, nil
}
