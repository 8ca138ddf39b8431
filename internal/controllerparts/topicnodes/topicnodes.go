package topicnodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ErrTopicUnreadable means that a topic's znode cannot be decoded, so it must not be overwritten.
var ErrTopicUnreadable = errors.New("the topic znode is unreadable; repair it first")

// Store is the part of Kafka's KafkaZkClient that has the assignments and the topic ids.
type Store struct {
	Deps
	stopped []kafka.BrokerID // whose registrations have ended in this term, the latest first; some may be back
}

// Deps is all that the Store can reach.
type Deps struct {
	Settings *settings.Settings
	State    *statemachine.Context
	Queue    interface{ Put(events.Event) }
	ZKClient *zkclient.Client
	Ledger   *pending.Ledger
	Edits    *edits.Topics
	Damage   *problem.Damage

	explain.Reporters
}

// New returns the Store of a term.
func New(d Deps) *Store {
	return &Store{Deps: d}
}

// When a topic is loaded.
const AsNew, AtFailover = false, true

// Load reads and watches topic znodes and returns the topics added to memory. Unreadable ones are reported
// and left out.
func (s *Store) Load(ctx context.Context, names []string, failover bool) ([]*statemachine.Topic, error) {
	nodes, err := s.ZKClient.Read(ctx, listeners.Topic.Reads(names))
	if err != nil {
		return nil, err
	}
	var added []*statemachine.Topic
	for i, name := range names {
		node, ok := s.DecodeTopic(name, nodes[i])
		if !ok {
			continue
		}
		if !failover {
			s.Explain.JSON(zkpaths.TopicPath(name), nodes[i].Data)
		}
		t := s.AddTopic(name, node, failover)
		t.ZKVersion, t.Czxid = nodes[i].Stat.Version, nodes[i].Stat.Czxid
		if nodes[i].Code == zkpaths.OK {
			added = append(added, t)
		}
	}
	if err := s.AssignTopicIDs(ctx, added); err != nil {
		return nil, err
	}
	return added, nil
}

// DecodeTopic decodes a topic znode, or reports it and returns false. A missing znode yields a topic without
// partitions; another watch handles its removal.
func (s *Store) DecodeTopic(name string, n zkpaths.Node) (zkpaths.Topic, bool) {
	path := zkpaths.TopicPath(name)
	if n.Code == zkpaths.NoNode {
		return zkpaths.Topic{}, true
	}
	if n.Code != zkpaths.OK {
		s.Damage.ReportFailedRead(path, n)
		return zkpaths.Topic{}, false
	}
	t, err := zkpaths.DecodeTopic(name, n.Data)
	if err != nil {
		s.Damage.Report(err)
		return zkpaths.Topic{}, false
	}
	s.Damage.Repaired(path)
	return t, true
}

// AddTopic puts a topic into memory. Only at failover do adding and removing
// replicas found in the node count as a move in progress (spec/controller.md §9, I-12).
func (s *Store) AddTopic(name string, node zkpaths.Topic, failover bool) *statemachine.Topic {
	t := s.State.AddTopic(name)
	t.Damaged = false
	if other := s.State.TopicByID(node.ID); other != nil && other != t {
		s.Damage.Block(zkpaths.TopicPath(name), "topic_id", fmt.Sprintf("topic id %s is that of topic %q already", node.ID, other.Name),
			"remove the field from the topic whose partition.metadata files do not have this id")
	} else {
		s.State.SetTopicID(t, node.ID)
	}
	for _, p := range node.Partitions {
		part := s.State.SetAssignment(t, p.Partition, p.ReplicaAssignment)
		if failover && p.Reassigning() {
			s.State.SetMoving(part.TopicPartition, true)
		}
	}
	return t
}

// AssignTopicIDs generates and writes ids for topics that have none (spec/controller.md §7.15).
func (s *Store) AssignTopicIDs(ctx context.Context, topics []*statemachine.Topic) error {
	if s.Settings.Version.Less(kafka.V2_8IV0) {
		return nil
	}
	var writes []zkpaths.Write
	var given []*statemachine.Topic
	for _, t := range topics {
		if !t.ID.IsZero() || s.Damage.TopicUnusable(t.Name) {
			continue
		}
		s.State.SetTopicID(t, s.newTopicID(t.Name))
		given = append(given, t)
		writes = append(writes, zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.TopicPath(t.Name), Data: s.Encode(t, InMemory), Version: t.ZKVersion})
	}
	out, err := s.ZKClient.Write(ctx, writes)
	if err != nil {
		// A fenced controller stays active for a while. Brokers would keep an id that it sends, and refuse the one
		// that its successor stores.
		for _, t := range given {
			s.State.SetTopicID(t, kafka.TopicID{})
		}
		return err
	}
	for i, o := range out {
		if o.OK() {
			given[i].ZKVersion = o.Version
		} else { // another client wrote first; the watch triggers a retry
			s.State.SetTopicID(given[i], kafka.TopicID{})
			line := problem.Warning("could not write the topic's new id; trying again when the node changes", logrus.Fields{"topic": given[i].Name})
			s.Problems.ReportFailedWrite(line, writes[i].Path, o.Error(writes[i].Path), retriedOnChange)
		}
	}
	return nil
}

const retriedOnChange = "none if another client wrote first, since the controller then tries again; otherwise check the znode's ACL, and set it again"

// newTopicID returns the id for a topic whose znode has none.
func (s *Store) newTopicID(name string) kafka.TopicID {
	if id, ok := s.Edits.KeptID(name); ok {
		return id
	}
	return s.Settings.UUID()
}

// Replaced reports whether n is not the znode from which t was loaded: a topic may be deleted and recreated
// between two reads. If we created t and do not know its czxid yet, missing states reveal the replacement.
func Replaced(t *statemachine.Topic, n zkpaths.Node) bool {
	switch {
	case n.Code != zkpaths.OK:
		return n.Code == zkpaths.NoNode
	case t.Czxid != 0:
		return t.Czxid != n.Stat.Czxid
	}
	return n.Stat.NumChildren == 0 && slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return p.HasLeadership })
}

// Encode encodes a topic znode with the given assignments, plus extra partitions that are not in memory yet.
func (s *Store) Encode(t *statemachine.Topic, assignment func(*statemachine.Partition) kafka.ReplicaAssignment, extra ...zkpaths.PartitionAssignment) []byte {
	node := zkpaths.Topic{Version: s.Settings.Policy().TopicVersion(), ID: t.ID}
	if !t.ID.IsZero() {
		node.Version = 3 // an id that is known is never dropped
	}
	parts := t.Partitions()
	node.Partitions = make([]zkpaths.PartitionAssignment, 0, len(parts)+len(extra))
	for _, p := range parts {
		stored := s.Settings.Policy().Stored(s.Ledger.WithLeavingReplicas(p.TopicPartition, assignment(p)))
		node.Partitions = append(node.Partitions, zkpaths.PartitionAssignment{Partition: p.Partition, ReplicaAssignment: stored})
	}
	node.Partitions = append(node.Partitions, extra...)
	slices.SortFunc(node.Partitions, func(a, b zkpaths.PartitionAssignment) int { return cmp.Compare(a.Partition, b.Partition) })
	return zkpaths.EncodeTopic(node)
}

// InMemory is the assignment in memory, for Encode.
func InMemory(p *statemachine.Partition) kafka.ReplicaAssignment { return p.Assignment }

// additions are the partitions that another client has added to a topic znode, and that memory lacks. Until
// PartitionModifications has loaded them, Topic.ZKVersion stays behind on purpose: each write then conflicts and finds
// them again, instead of erasing them.
type additions struct {
	partitions []zkpaths.PartitionAssignment
	zkVersion  int32 // of the znode that has them
}

// Write rewrites topic znodes with the given assignments and returns the errors by topic. After a version
// conflict it keeps partitions that only the znode has, and leaves an unreadable znode unchanged.
func (s *Store) Write(ctx context.Context, topics []*statemachine.Topic,
	assignment func(*statemachine.Partition) kafka.ReplicaAssignment) (failed map[string]error, err error) {
	failed = map[string]error{}
	added := map[*statemachine.Topic]*additions{}
	for round := 0; len(topics) > 0; round++ {
		if round == statemachine.MaxRetries {
			for _, t := range topics {
				failed[t.Name] = fmt.Errorf("%s: %w", zkpaths.TopicPath(t.Name), statemachine.ErrTooManyConflicts)
			}
			break
		}
		var writes []zkpaths.Write
		for _, t := range topics {
			kept := cmp.Or(added[t], &additions{zkVersion: t.ZKVersion})
			writes = append(writes, zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.TopicPath(t.Name),
				Data: s.Encode(t, assignment, kept.partitions...), Version: kept.zkVersion})
		}
		out, err := s.ZKClient.Write(ctx, writes)
		if err != nil {
			return failed, err
		}
		var again []*statemachine.Topic
		for i, o := range out {
			switch t := topics[i]; {
			case o.OK():
				if added[t] == nil {
					t.ZKVersion = o.Version
				}
			case o.Code == zkpaths.BadVersion:
				again = append(again, t)
			default:
				failed[t.Name] = o.Error(writes[i].Path)
			}
		}
		if topics, err = s.rereadTopics(ctx, again, added, failed); err != nil {
			return failed, err
		}
	}
	return failed, nil
}

// rereadTopics reads znodes after a version conflict and returns the topics that can be written again.
func (s *Store) rereadTopics(ctx context.Context, topics []*statemachine.Topic, added map[*statemachine.Topic]*additions,
	failed map[string]error) ([]*statemachine.Topic, error) {
	path := func(t *statemachine.Topic) string { return zkpaths.TopicPath(t.Name) }
	nodes, err := s.ZKClient.Read(ctx, zkclient.ReadsOf(zkpaths.GetData, topics, path))
	if err != nil {
		return nil, err
	}
	var again []*statemachine.Topic
	for i, t := range topics {
		if Replaced(t, nodes[i]) {
			failed[t.Name] = zkpaths.Node{Code: zkpaths.NoNode}.Error(zkpaths.TopicPath(t.Name))
			continue
		}
		node, ok := s.DecodeTopic(t.Name, nodes[i])
		if !ok {
			t.Damaged = true
			failed[t.Name] = ErrTopicUnreadable
			continue
		}
		s.Edits.ReportOverwritten(t, s.CompareTopic(t, node))
		unknown := slices.DeleteFunc(node.Partitions, func(p zkpaths.PartitionAssignment) bool {
			return s.State.Partition(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}) != nil
		})
		if len(unknown) > 0 {
			added[t] = &additions{partitions: unknown, zkVersion: nodes[i].Stat.Version}
			s.Queue.Put(events.PartitionModifications{Topic: t.Name}) // the znode of a topic that we have just created has no watch yet
		} else {
			delete(added, t)
			t.ZKVersion = nodes[i].Stat.Version
		}
		again = append(again, t)
	}
	return again, nil
}

// CompareTopic compares a topic znode that another client has written with memory.
func (s *Store) CompareTopic(t *statemachine.Topic, node zkpaths.Topic) edits.Diff {
	return s.Edits.Compare(t, node, s.Settings.Policy(), s.Ledger.IsPending)
}
