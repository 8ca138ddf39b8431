package txnlog

import (
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// cluster is what the log has shown so far.
type cluster struct {
	controller kafka.BrokerID
	epoch      int32
	brokers    map[kafka.BrokerID]broker
	partitions map[kafka.TopicPartition]*partition
	deleting   map[string]trigger
	configured map[string]trigger               // by topic
	moving     map[kafka.TopicPartition]trigger // in /admin/reassign_partitions
	preferring map[kafka.TopicPartition]trigger // in /admin/preferred_replica_election
}

type broker struct {
	registered              bool
	joined, left, dirFailed trigger
}

type partition struct {
	kafka.ReplicaAssignment
	created    trigger
	reassigned stamp
	state      *kafka.Leadership // nil if missing or damaged
	written    stamp
}

// trigger is something that makes a controller act.
type trigger struct {
	event, text  string
	notice, path string // of the watch, if there is one
	at           stamp
}

var noticeNames = map[zkpaths.NoticeType]string{zkpaths.NodeCreated: "created", zkpaths.NodeDataChanged: "data", zkpaths.NodeChildrenChanged: "children"}

// fires returns the trigger for a write that fires a watch on path.
func (w write) fires(kind zkpaths.NoticeType, path, format string, args ...any) trigger {
	t := trigger{text: fmt.Sprintf(format, args...), notice: noticeNames[kind], path: path, at: w.at}
	if ev, ok := listeners.Event(zkpaths.Notice{Type: kind, Path: path}); ok {
		t.event = ev.Name()
	}
	return t
}

func newCluster() *cluster {
	return &cluster{controller: kafka.NoController, brokers: map[kafka.BrokerID]broker{}, partitions: map[kafka.TopicPartition]*partition{},
		deleting: map[string]trigger{}, configured: map[string]trigger{}, moving: map[kafka.TopicPartition]trigger{}, preferring: map[kafka.TopicPartition]trigger{}}
}

func (c *cluster) partition(tp kafka.TopicPartition) *partition {
	if c.partitions[tp] == nil {
		c.partitions[tp] = &partition{}
	}
	return c.partitions[tp]
}

// apply takes note of a write. A damaged or deleted payload counts as an empty one.
func (c *cluster) apply(w write) {
	if tp, ok := zkpaths.ParsePartitionStatePath(w.path); ok {
		p := c.partition(tp)
		p.state, p.written = nil, w.at
		if l, err := zkpaths.DecodePartitionState(tp, w.data, w.version); err == nil {
			p.state = &l
		} else if w.op == "delete" {
			delete(c.partitions, tp)
		}
		return
	}
	switch dir, name := path.Dir(w.path), path.Base(w.path); {
	case dir == zkpaths.BrokerIDs:
		c.applyBroker(w)
	case dir == zkpaths.BrokerTopics:
		c.applyTopic(name, w)
	case dir == zkpaths.DeleteTopics && w.op == "delete":
		delete(c.deleting, name)
	case dir == zkpaths.DeleteTopics:
		c.deleting[name] = w.fires(zkpaths.NodeChildrenChanged, dir, "topic %s was marked for deletion", name)
	case dir == zkpaths.ConfigTopics:
		c.configured[name] = w.fires(zkpaths.NodeChildrenChanged, zkpaths.ConfigChanges, "the configuration of %s changed", name)
	case dir == zkpaths.LogDirNotifications:
		if e, err := zkpaths.DecodeLogDirEvent(w.path, w.data); err == nil {
			b := c.brokers[e.Broker]
			b.dirFailed = w.fires(zkpaths.NodeChildrenChanged, dir, "broker %d reported a failed log directory", e.Broker)
			c.brokers[e.Broker] = b
		}
	case w.path == zkpaths.Controller:
		c.controller = kafka.NoController
		if node, err := zkpaths.DecodeController(w.data); err == nil {
			c.controller = node.Broker
		}
	case w.path == zkpaths.ControllerEpoch:
		c.epoch, _ = zkpaths.DecodeEpoch(w.data)
	case dir == zkpaths.Admin:
		c.applyRequest(w)
	}
}

func (c *cluster) applyRequest(w write) {
	asked := w.fires(zkpaths.NodeCreated, w.path, "%s was written", w.path)
	switch w.path {
	case zkpaths.ReassignPartitions:
		clear(c.moving)
		moves, _ := zkpaths.DecodeReassignments(w.data, false)
		for _, move := range moves {
			c.moving[move.Partition] = asked
		}
	case zkpaths.PreferredElection:
		clear(c.preferring)
		partitions, _ := zkpaths.DecodePreferredElection(w.data)
		for _, tp := range partitions {
			c.preferring[tp] = asked
		}
	}
}

func (c *cluster) applyBroker(w write) {
	id, ok := zkpaths.ParseBrokerPath(w.path)
	if !ok || w.op == "set" {
		return
	}
	b := c.brokers[id]
	switch b.registered = w.op == "create"; {
	case b.registered:
		b.joined = w.fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerIDs, "broker %d registered", id)
	case w.expired:
		b.left = w.fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerIDs, "broker %d left: its registration ended with its session", id)
	default:
		b.left = w.fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerIDs, "broker %d left: its registration was deleted", id)
	}
	c.brokers[id] = b
}

func (c *cluster) applyTopic(name string, w write) {
	created := w.fires(zkpaths.NodeDataChanged, w.path, "partitions were added to %s", name)
	if w.op == "create" {
		created = w.fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerTopics, "topic %s was created", name)
	}
	topic, _ := zkpaths.DecodeTopic(name, w.data)
	for _, a := range topic.Partitions {
		p := c.partition(kafka.TopicPartition{Topic: name, Partition: a.Partition})
		if p.Replicas == nil || w.op == "create" {
			p.created = created
		} else if !slices.Equal(p.Target(), a.Target()) {
			p.reassigned = w.at
		}
		p.ReplicaAssignment = a.ReplicaAssignment
	}
}
