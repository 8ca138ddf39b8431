package infer

import (
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Cluster is what the writes have shown so far. Methods that take note of a write
// return what it makes a controller do, or the zero Trigger.
type Cluster struct {
	Controller kafka.BrokerID
	Epoch      int32
	Elected    Trigger // of the latest controller
	// Recall, if set, supplies a partition that is not remembered, so that a caller
	// who has them all need not keep them twice. See Forget.
	Recall func(kafka.TopicPartition) (a kafka.ReplicaAssignment, state *kafka.Leadership, written Stamp)

	brokers    map[kafka.BrokerID]broker
	partitions map[kafka.TopicPartition]*partition
	deleting   map[string]Trigger
	configured map[string]uncleanSetting        // by the path of a topic's or broker's configuration
	moving     map[kafka.TopicPartition]Trigger // in /admin/reassign_partitions
	preferring map[kafka.TopicPartition]Trigger // in /admin/preferred_replica_election
}

type broker struct {
	registered              bool
	joined, left, dirFailed Trigger
}

// uncleanSetting is a value of unclean.leader.election.enable, and the write that may have changed it.
type uncleanSetting struct {
	value   string
	changed Trigger
}

type partition struct {
	kafka.ReplicaAssignment
	created    Trigger
	reassigned Stamp
	canceled   bool              // that write has restored the original replicas
	state      *kafka.Leadership // nil if missing or damaged
	written    Stamp
	// lastISR is what the guard against lost disks has taken out of an ISR that is empty now. It counts only in the
	// controller epoch of that write, since no other controller knows it.
	lastISR   []kafka.BrokerID
	emptiedIn int32
}

// New returns a cluster of which nothing is known.
func New() *Cluster {
	return &Cluster{Controller: kafka.NoController, brokers: map[kafka.BrokerID]broker{}, partitions: map[kafka.TopicPartition]*partition{},
		deleting: map[string]Trigger{}, configured: map[string]uncleanSetting{}}
}

func (c *Cluster) partition(tp kafka.TopicPartition) *partition {
	p := c.partitions[tp]
	if p == nil {
		p = &partition{}
		if c.Recall != nil {
			p.ReplicaAssignment, p.state, p.written = c.Recall(tp)
		}
		c.partitions[tp] = p
	}
	return p
}

// Forget drops the partitions that Recall can supply, and those that no longer exist.
// It keeps those that wait for a state, are being canceled or have an emptied ISR, since only it knows why.
func (c *Cluster) Forget(exists func(kafka.TopicPartition) bool) {
	kept := map[kafka.TopicPartition]*partition{} // a map never shrinks
	for tp, p := range c.partitions {
		waits := p.state == nil || p.reassigned.Zxid > p.written.Zxid || p.lastISR != nil
		canceling := p.canceled && p.Reassigning()
		if (waits || canceling) && exists(tp) {
			kept[tp] = p
		}
	}
	c.partitions = kept
}

// ForgetTopic drops what is known about a deleted topic's configuration.
func (c *Cluster) ForgetTopic(name string) { delete(c.configured, zkpaths.TopicConfigPath(name)) }

// Apply takes note of a write. A damaged or deleted payload counts as an empty one.
// Registrations, deletion markers and configurations need no Data.
func (c *Cluster) Apply(w Write) Trigger {
	if tp, ok := zkpaths.ParsePartitionStatePath(w.Path); ok {
		if l, err := zkpaths.DecodePartitionState(tp, w.Data, w.Version); err == nil {
			c.ApplyState(tp, &l, w.At)
		} else if w.Op == Delete {
			delete(c.partitions, tp)
		} else {
			c.ApplyState(tp, nil, w.At)
		}
		return Trigger{}
	}
	switch dir, name := path.Dir(w.Path), path.Base(w.Path); {
	case dir == zkpaths.BrokerIDs:
		return c.applyBroker(w)
	case dir == zkpaths.BrokerTopics:
		topic, _ := zkpaths.DecodeTopic(name, w.Data)
		return c.ApplyTopic(w, topic)
	case dir == zkpaths.DeleteTopics && w.Op == Delete:
		delete(c.deleting, name)
	case dir == zkpaths.DeleteTopics:
		c.deleting[name] = w.Fires(zkpaths.NodeChildrenChanged, dir, "topic %s was marked for deletion", name)
		return c.deleting[name]
	case dir == zkpaths.ConfigTopics:
		return c.applyConfig(w, name)
	case w.Path == allBrokers:
		c.applyConfig(w, "all brokers")
	case dir == zkpaths.ConfigBrokers:
		c.applyConfig(w, "broker "+name)
	case dir == zkpaths.LogDirNotifications:
		return c.applyLogDirEvent(w)
	case w.Path == zkpaths.Controller:
		c.Controller = kafka.NoController
		if node, err := zkpaths.DecodeController(w.Data); err == nil {
			c.Controller = node.Broker
			c.Elected = w.Fires(zkpaths.NodeCreated, w.Path, "controller %d took over", node.Broker)
			c.Elected.Event = events.ControllerChange{}.Name()
		}
	case w.Path == zkpaths.ControllerEpoch:
		c.Epoch, _ = zkpaths.DecodeEpoch(w.Data)
	case w.Path == zkpaths.ReassignPartitions:
		moves, _ := zkpaths.DecodeReassignments(w.Data, false)
		return c.ApplyMoves(w, moves)
	case w.Path == zkpaths.PreferredElection:
		partitions, _ := zkpaths.DecodePreferredElection(w.Data)
		return c.ApplyElections(w, partitions)
	}
	return Trigger{}
}

// ApplyState is Apply for a partition's decoded state, which is nil if missing or damaged.
func (c *Cluster) ApplyState(tp kafka.TopicPartition, state *kafka.Leadership, at Stamp) {
	p := c.partition(tp)
	switch {
	case state == nil || len(state.ISR) > 0:
		p.lastISR = nil
	case p.state != nil && c.emptiedByGuard(*p.state, *state):
		p.lastISR, p.emptiedIn = p.state.ISR, state.ControllerEpoch
	}
	p.state, p.written = state, at
}

func (w Write) asks() Trigger { return w.Fires(zkpaths.NodeCreated, w.Path, "%s was written", w.Path) }

// ApplyMoves is Apply for a decoded /admin/reassign_partitions.
func (c *Cluster) ApplyMoves(w Write, moves []zkpaths.Reassignment) Trigger {
	asked := w.asks()
	c.moving = map[kafka.TopicPartition]Trigger{}
	for _, move := range moves {
		c.moving[move.Partition] = asked
	}
	return asked
}

// ApplyElections is Apply for a decoded /admin/preferred_replica_election.
func (c *Cluster) ApplyElections(w Write, partitions []kafka.TopicPartition) Trigger {
	asked := w.asks()
	c.preferring = map[kafka.TopicPartition]Trigger{}
	for _, tp := range partitions {
		c.preferring[tp] = asked
	}
	return asked
}

const allBrokers = zkpaths.ConfigBrokers + "/" + zkpaths.DefaultEntity

// applyConfig remembers a write that may have enabled unclean elections. Without Data, any may have.
func (c *Cluster) applyConfig(w Write, owner string) Trigger {
	why := w.Fires(zkpaths.NodeChildrenChanged, zkpaths.ConfigChanges, "the configuration of %s changed", owner)
	settings, _ := zkpaths.DecodeConfig(w.Path, w.Data)
	if value := settings["unclean.leader.election.enable"]; w.Data == nil || value != c.configured[w.Path].value {
		c.configured[w.Path] = uncleanSetting{value, why}
	}
	return why
}

func (c *Cluster) applyLogDirEvent(w Write) Trigger {
	e, err := zkpaths.DecodeLogDirEvent(w.Path, w.Data)
	if err != nil {
		return Trigger{}
	}
	b := c.brokers[e.Broker]
	b.dirFailed = w.Fires(zkpaths.NodeChildrenChanged, zkpaths.LogDirNotifications, "broker %d reported a failed log directory", e.Broker)
	c.brokers[e.Broker] = b
	return b.dirFailed
}

func (c *Cluster) applyBroker(w Write) (why Trigger) {
	id, ok := zkpaths.ParseBrokerPath(w.Path)
	if !ok || w.Op == Set {
		return why
	}
	b := c.brokers[id]
	b.registered = w.Op == Create
	if b.registered {
		why = w.Fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerIDs, "broker %d registered", id)
		b.joined = why
	} else {
		text, summary := timeline.BrokerLeft(id, w.Expired)
		why = w.Fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerIDs, "%s", text)
		why.Summary = summary
		b.left = why
	}
	c.brokers[id] = b
	return why
}

// ApplyTopic is Apply for a topic's decoded znode. It has a trigger if the topic or some partition is new.
func (c *Cluster) ApplyTopic(w Write, topic zkpaths.Topic) (why Trigger) {
	name := path.Base(w.Path)
	created := w.Fires(zkpaths.NodeDataChanged, w.Path, "partitions were added to %s", name)
	if w.Op == Create {
		created = w.Fires(zkpaths.NodeChildrenChanged, zkpaths.BrokerTopics, "topic %s was created", name)
		why = created
	}
	for _, a := range topic.Partitions {
		p := c.partition(kafka.TopicPartition{Topic: name, Partition: a.Partition})
		if p.Replicas == nil || w.Op == Create {
			p.ReplicaAssignment, p.canceled = a.ReplicaAssignment, false
			p.created, why = created, created
		} else {
			p.assign(a.ReplicaAssignment, w.At)
		}
	}
	return why
}

// AssumeMove stands for a missed write of a topic's znode, which began the move of a partition to target.
func (c *Cluster) AssumeMove(tp kafka.TopicPartition, target []kafka.BrokerID, at Stamp) {
	if p := c.partition(tp); !slices.Equal(p.Target(), target) {
		p.assign(p.ReassignTo(target), at)
	}
}

func (p *partition) assign(a kafka.ReplicaAssignment, at Stamp) {
	if !slices.Equal(p.Target(), a.Target()) {
		p.reassigned = at
		p.canceled = slices.Equal(a.Target(), p.Original())
	}
	p.ReplicaAssignment = a
}
