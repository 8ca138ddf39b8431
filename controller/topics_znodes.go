package controller

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// How topic znodes are read into memory, and written from it.

// When a topic is loaded.
const asNew, atFailover = false, true

// loadTopics reads and watches topic znodes and returns the topics added to memory. Unreadable ones are reported
// and left out.
func (c *Controller) loadTopics(ctx context.Context, names []string, failover bool) ([]*statemachine.Topic, error) {
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, names, zkpaths.TopicPath, true))
	if err != nil {
		return nil, err
	}
	var added []*statemachine.Topic
	for i, name := range names {
		node, ok := c.decodeTopic(name, nodes[i])
		if !ok {
			continue
		}
		if !failover {
			c.explain.JSON(zkpaths.TopicPath(name), nodes[i].Data)
		}
		t := c.addTopic(name, node, failover)
		t.ZKVersion, t.Czxid = nodes[i].Stat.Version, nodes[i].Stat.Czxid
		if nodes[i].Code == zkpaths.OK {
			added = append(added, t)
		}
	}
	if err := c.assignTopicIDs(ctx, added); err != nil {
		return nil, err
	}
	return added, nil
}

// decodeTopic decodes a topic znode, or reports it and returns false. A missing znode yields a topic without
// partitions; another watch handles its removal.
func (c *Controller) decodeTopic(name string, n zkpaths.Node) (zkpaths.Topic, bool) {
	path := zkpaths.TopicPath(name)
	if n.Code == zkpaths.NoNode {
		return zkpaths.Topic{}, true
	}
	if n.Code != zkpaths.OK {
		c.damage.ReportFailedRead(path, n)
		return zkpaths.Topic{}, false
	}
	t, err := zkpaths.DecodeTopic(name, n.Data)
	if err != nil {
		c.damage.Report(err)
		return zkpaths.Topic{}, false
	}
	c.damage.Repaired(path)
	return t, true
}

// addTopic puts a topic into memory. Only at failover do adding and removing
// replicas found in the node count as a move in progress (spec/controller.md §9, I-12).
func (c *Controller) addTopic(name string, node zkpaths.Topic, failover bool) *statemachine.Topic {
	t := c.state.AddTopic(name)
	t.Damaged = false
	if other := c.state.TopicByID(node.ID); other != nil && other != t {
		c.damage.Block(zkpaths.TopicPath(name), "topic_id", fmt.Sprintf("topic id %s is that of topic %q already", node.ID, other.Name),
			"remove the field from the topic whose partition.metadata files do not have this id")
	} else {
		c.state.SetTopicID(t, node.ID)
	}
	for _, p := range node.Partitions {
		part := c.state.SetAssignment(t, p.Partition, p.ReplicaAssignment)
		if failover && p.Reassigning() {
			c.state.SetMoving(part.TopicPartition, true)
		}
	}
	return t
}

// assignTopicIDs generates and writes ids for topics that have none (spec/controller.md §7.15).
func (c *Controller) assignTopicIDs(ctx context.Context, topics []*statemachine.Topic) error {
	if c.opts.Version.Less(kafka.V2_8IV0) {
		return nil
	}
	var writes []zkpaths.Write
	var given []*statemachine.Topic
	for _, t := range topics {
		if !t.ID.IsZero() || c.damage.TopicUnusable(t.Name) {
			continue
		}
		c.state.SetTopicID(t, c.newTopicID(t.Name))
		given = append(given, t)
		writes = append(writes, zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.TopicPath(t.Name), Data: c.topicNode(t, asKnown), Version: t.ZKVersion})
	}
	out, err := c.write(ctx, writes)
	if err != nil {
		return err
	}
	for i, o := range out {
		if o.OK() {
			given[i].ZKVersion = o.Version
		} else { // another client wrote first; the watch triggers a retry
			c.state.SetTopicID(given[i], kafka.TopicID{})
			line := problem.Warning("could not write the topic's new id; trying again when the node changes", logrus.Fields{"topic": given[i].Name})
			c.problems.ReportFailedWrite(line, writes[i].Path, o.Error(writes[i].Path), retriedOnChange)
		}
	}
	return nil
}

const retriedOnChange = "none if another client wrote first, since the controller then tries again; otherwise check the znode's ACL, and set it again"

// newTopicID returns the id for a topic whose znode has none.
func (c *Controller) newTopicID(name string) kafka.TopicID {
	if id, ok := c.edits.KeptID(name); ok {
		return id
	}
	return c.opts.UUID()
}

// replaced reports whether n is not the znode from which t was loaded: a topic may be deleted and recreated
// between two reads. If we created t and do not know its czxid yet, missing states reveal the replacement.
func replaced(t *statemachine.Topic, n zkpaths.Node) bool {
	switch {
	case n.Code != zkpaths.OK:
		return n.Code == zkpaths.NoNode
	case t.Czxid != 0:
		return t.Czxid != n.Stat.Czxid
	}
	return n.Stat.NumChildren == 0 && slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return p.HasLeadership })
}

// topicNode encodes a topic znode with the given assignments, plus extra partitions that are not in memory yet.
func (c *Controller) topicNode(t *statemachine.Topic, assignment func(*statemachine.Partition) kafka.ReplicaAssignment, extra ...zkpaths.PartitionAssignment) []byte {
	node := zkpaths.Topic{Version: c.policy.TopicVersion(), ID: t.ID}
	if !t.ID.IsZero() {
		node.Version = 3 // an id that is known is never dropped
	}
	parts := t.Partitions()
	node.Partitions = make([]zkpaths.PartitionAssignment, 0, len(parts)+len(extra))
	for _, p := range parts {
		node.Partitions = append(node.Partitions, zkpaths.PartitionAssignment{Partition: p.Partition, ReplicaAssignment: c.policy.Stored(c.late.withLeftReplicas(p.TopicPartition, assignment(p)))})
	}
	node.Partitions = append(node.Partitions, extra...)
	slices.SortFunc(node.Partitions, func(a, b zkpaths.PartitionAssignment) int { return cmp.Compare(a.Partition, b.Partition) })
	return zkpaths.EncodeTopic(node)
}

// asKnown is the assignment in memory, for topicNode.
func asKnown(p *statemachine.Partition) kafka.ReplicaAssignment { return p.Assignment }

// writeTopics rewrites topic znodes with the given assignments and returns the errors by topic. After a version
// conflict it keeps partitions that only the znode has, and leaves an unreadable znode unchanged.
func (c *Controller) writeTopics(ctx context.Context, topics []*statemachine.Topic, assignment func(*statemachine.Partition) kafka.ReplicaAssignment) (failed map[string]error, err error) {
	failed = map[string]error{}
	extra := map[*statemachine.Topic][]zkpaths.PartitionAssignment{}
	for round := 0; len(topics) > 0; round++ {
		if round == maxRetries {
			for _, t := range topics {
				failed[t.Name] = fmt.Errorf("%s: %w", zkpaths.TopicPath(t.Name), errTooManyConflicts)
			}
			break
		}
		var writes []zkpaths.Write
		for _, t := range topics {
			writes = append(writes, zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.TopicPath(t.Name),
				Data: c.topicNode(t, assignment, extra[t]...), Version: t.ZKVersion})
		}
		out, err := c.write(ctx, writes)
		if err != nil {
			return failed, err
		}
		var again []*statemachine.Topic
		for i, o := range out {
			switch t := topics[i]; {
			case o.OK():
				t.ZKVersion = o.Version
			case o.Code == zkpaths.BadVersion:
				again = append(again, t)
			default:
				failed[t.Name] = o.Error(writes[i].Path)
			}
		}
		if topics, err = c.rereadTopics(ctx, again, extra, failed); err != nil {
			return failed, err
		}
	}
	return failed, nil
}

// rereadTopics reads znodes after a version conflict and returns the topics that can be written again.
func (c *Controller) rereadTopics(ctx context.Context, topics []*statemachine.Topic, extra map[*statemachine.Topic][]zkpaths.PartitionAssignment, failed map[string]error) ([]*statemachine.Topic, error) {
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, topics, func(t *statemachine.Topic) string { return zkpaths.TopicPath(t.Name) }, false))
	if err != nil {
		return nil, err
	}
	var again []*statemachine.Topic
	for i, t := range topics {
		if replaced(t, nodes[i]) {
			failed[t.Name] = zkpaths.Node{Code: zkpaths.NoNode}.Error(zkpaths.TopicPath(t.Name))
			continue
		}
		node, ok := c.decodeTopic(t.Name, nodes[i])
		if !ok {
			t.Damaged = true
			failed[t.Name] = decide.ErrTopicUnreadable
			continue
		}
		c.edits.ReportOverwritten(t, c.repair.compareTopic(t, node))
		extra[t] = nil
		for _, p := range node.Partitions {
			if c.state.Partition(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}) == nil {
				extra[t] = append(extra[t], p)
			}
		}
		if len(extra[t]) > 0 { // our own write may hide them from a read that compares versions
			c.queue.Put(events.PartitionModifications{Topic: t.Name})
		}
		t.ZKVersion = nodes[i].Stat.Version
		again = append(again, t)
	}
	return again, nil
}
