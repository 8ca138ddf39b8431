package statemachine

import (
	"cmp"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Context is the controller's view of the cluster. It is not safe for concurrent use.
type Context struct {
	Epoch        int32 // value of /controller_epoch this controller was elected with; 0 when not controller
	EpochVersion int32 // version of that znode; every write checks it, and so fails after another election

	Options

	topics   map[string]*Topic
	sorted   []*Topic // known topics by name; nil when it must be rebuilt
	byID     map[kafka.TopicID]string
	brokers  map[kafka.BrokerID]kafka.Broker
	ids      []kafka.BrokerID // registered, sorted
	shutting map[kafka.BrokerID]struct{}
	failed   map[kafka.BrokerID]map[kafka.TopicPartition]struct{} // replicas in offline log directories

	unverified    map[kafka.BrokerID]struct{} // see folders.go
	missing       map[Replica]struct{}
	sortedMissing []Replica // nil when it must be rebuilt
	Records       Records   // see emptyisr.go; nil without the guard against lost disks

	moving     map[kafka.TopicPartition]struct{} // being reassigned
	queued     map[string]struct{}               // topics queued for deletion
	started    map[string]struct{}               // topics whose deletion has started
	ineligible map[string]struct{}               // topics whose deletion must wait
}

// Topic is one topic. After RemoveTopic, it stays in the Context, with Known unset, for as long as one of its
// partitions or replicas still has a state.
type Topic struct {
	Name  string
	ID    kafka.TopicID
	Known bool // in the list of all topics
	// Damaged means that its znode cannot be read now, so memory has the last known
	// assignment, and the znode is not to be written.
	Damaged   bool
	ZKVersion int32 // of its znode, as last read or written
	Czxid     int64 // of its znode; 0 until it has been read
	// UsedEpochs is the number of leader epochs that an earlier topic of this name has used, if brokers still have
	// its replicas. The first leader epoch of a new partition is above those.
	UsedEpochs int32
	parts      []*Partition // sorted by number
}

// Partition is one partition as the controller knows it.
type Partition struct {
	kafka.TopicPartition
	Assignment kafka.ReplicaAssignment
	Assigned   bool // the topic's assignment names it
	kafka.Leadership
	HasLeadership bool  // Leadership is cached
	StateCzxid    int64 // of the state znode, if the leadership was read into the cache; otherwise 0
	State         PartitionState
	Topic         *Topic
	replicas      []replicaEntry
	// If hasLastLeader is set, lastLeader was the leader when the partition went offline, and was kept in an ISR with
	// other members, as when all brokers fail together. Kafka's controller would have failed with them and left that
	// leader in the state znode, so the next offline election prefers it.
	lastLeader    kafka.BrokerID
	hasLastLeader bool
	lastISR       []kafka.BrokerID // see emptyisr.go
}

type replicaEntry struct {
	broker kafka.BrokerID
	state  ReplicaState
}

// Options are the settings of a Context.
type Options struct {
	RecoveryState bool // write and send leader_recovery_state (from 3.2)
	Deletion      bool // delete.topic.enable
}

// NewContext returns an empty Context.
func NewContext(opts Options) *Context {
	c := &Context{Options: opts}
	c.Reset()
	return c
}

// Reset empties everything but the settings, as a controller does when it resigns (spec/controller.md §3.5).
func (c *Context) Reset() {
	c.Epoch, c.EpochVersion = 0, 0
	c.topics = map[string]*Topic{}
	c.sorted, c.ids, c.sortedMissing = nil, nil, nil
	c.byID = map[kafka.TopicID]string{}
	c.brokers = map[kafka.BrokerID]kafka.Broker{}
	c.shutting = map[kafka.BrokerID]struct{}{}
	c.failed = map[kafka.BrokerID]map[kafka.TopicPartition]struct{}{}
	c.unverified, c.missing = map[kafka.BrokerID]struct{}{}, map[Replica]struct{}{}
	c.moving = map[kafka.TopicPartition]struct{}{}
	c.queued, c.started, c.ineligible = map[string]struct{}{}, map[string]struct{}{}, map[string]struct{}{}
}

// ---- brokers

// AllBrokersDown reports whether no broker is registered.
func (c *Context) AllBrokersDown() bool { return len(c.BrokerIDs()) == 0 }

// SetBroker adds or replaces a registered broker.
func (c *Context) SetBroker(b kafka.Broker) {
	if _, ok := c.brokers[b.ID]; !ok {
		i, _ := slices.BinarySearch(c.ids, b.ID)
		c.ids = slices.Insert(slices.Clone(c.ids), i, b.ID)
	}
	c.brokers[b.ID] = b
}

// RemoveBroker forgets a registration. It does not clear the mark of SetShuttingDown, which is a separate step in
// Kafka's handling of a broker failure (spec/controller.md §7.3).
func (c *Context) RemoveBroker(id kafka.BrokerID) {
	if _, ok := c.brokers[id]; ok {
		delete(c.brokers, id)
		i, _ := slices.BinarySearch(c.ids, id)
		c.ids = slices.Delete(slices.Clone(c.ids), i, i+1)
	}
}

// Broker returns the registered broker with the given id, if there is one.
func (c *Context) Broker(id kafka.BrokerID) (kafka.Broker, bool) {
	b, ok := c.brokers[id]
	return b, ok
}

// BrokerIDs returns all registered ids, live or shutting down, sorted. The slice is never changed.
func (c *Context) BrokerIDs() []kafka.BrokerID { return c.ids }

// Brokers returns all registered brokers, sorted by id.
func (c *Context) Brokers() []kafka.Broker {
	out := make([]kafka.Broker, len(c.ids))
	for i, id := range c.ids {
		out[i] = c.brokers[id]
	}
	return out
}

// LiveBrokers returns the brokers that are registered and not shutting down, sorted by id.
func (c *Context) LiveBrokers() []kafka.Broker {
	var out []kafka.Broker
	for _, id := range c.ids {
		if c.Live(id) {
			out = append(out, c.brokers[id])
		}
	}
	return out
}

// Registered reports whether a broker is live or shutting down.
func (c *Context) Registered(id kafka.BrokerID) bool { _, ok := c.brokers[id]; return ok }

// Live reports whether a broker is registered and not shutting down.
func (c *Context) Live(id kafka.BrokerID) bool {
	_, shutting := c.shutting[id]
	return !shutting && c.Registered(id)
}

// SetShuttingDown marks a broker that has asked for a controlled shutdown.
func (c *Context) SetShuttingDown(id kafka.BrokerID) { c.shutting[id] = struct{}{} }

// ClearShuttingDown undoes SetShuttingDown.
func (c *Context) ClearShuttingDown(id kafka.BrokerID) { delete(c.shutting, id) }

// ShuttingDown reports whether a broker has asked for a controlled shutdown.
func (c *Context) ShuttingDown(id kafka.BrokerID) bool { _, ok := c.shutting[id]; return ok }

// ShuttingDownIDs returns the brokers that are shutting down, sorted.
func (c *Context) ShuttingDownIDs() []kafka.BrokerID { return sortedKeys(c.shutting, cmp.Compare) }

// SetReplicaFailed records whether a replica is in an offline log directory.
func (c *Context) SetReplicaFailed(id kafka.BrokerID, tp kafka.TopicPartition, failed bool) {
	if !failed {
		delete(c.failed[id], tp)
		return
	}
	if c.failed[id] == nil {
		c.failed[id] = map[kafka.TopicPartition]struct{}{}
	}
	c.failed[id][tp] = struct{}{}
}

// ReplicaFailed reports whether a replica is in an offline log directory.
func (c *Context) ReplicaFailed(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	_, ok := c.failed[id][tp]
	return ok
}

// FailedReplicas returns a broker's partitions that are in offline log directories, sorted.
func (c *Context) FailedReplicas(id kafka.BrokerID) []kafka.TopicPartition {
	return sortedKeys(c.failed[id], kafka.TopicPartition.Compare)
}

// ForgetFailedReplicas undoes SetReplicaFailed for all replicas of a broker.
func (c *Context) ForgetFailedReplicas(id kafka.BrokerID) { delete(c.failed, id) }

// Online reports whether a replica's broker is live and its log directory is online.
func (c *Context) Online(p *Partition, id kafka.BrokerID) bool {
	return c.Live(id) && !c.dirOffline(p, id)
}

// OnlineOrShutting is like Online, but also accepts a broker that is shutting down.
func (c *Context) OnlineOrShutting(p *Partition, id kafka.BrokerID) bool {
	return c.Registered(id) && !c.dirOffline(p, id)
}

func (c *Context) dirOffline(p *Partition, id kafka.BrokerID) bool {
	failed := len(c.failed) > 0 && c.ReplicaFailed(id, p.TopicPartition)
	// A missing folder does not count while the topic is queued for deletion, which would wait for the replica forever.
	missing := len(c.missing) > 0 && c.folderMissing(p, id) && !c.Queued(p.TopicPartition.Topic)
	return failed || missing
}

// ---- topics

// AddTopic puts a topic into the list of all topics and returns it.
func (c *Context) AddTopic(name string) *Topic {
	t := c.topics[name]
	if t == nil {
		t = &Topic{Name: name}
		c.topics[name] = t
	}
	if !t.Known {
		t.Known = true
		if c.sorted != nil {
			i, _ := c.searchTopic(name)
			c.sorted = slices.Insert(c.sorted, i, t)
		}
	}
	return t
}

func (c *Context) searchTopic(name string) (int, bool) {
	return slices.BinarySearchFunc(c.sorted, name, func(t *Topic, name string) int { return cmp.Compare(t.Name, name) })
}

// ForgetTopic is like RemoveTopic, but also drops the partition and replica states.
func (c *Context) ForgetTopic(name string) {
	if t := c.topics[name]; t != nil {
		for _, p := range t.parts {
			p.State, p.replicas = NonExistentPartition, nil
		}
	}
	c.RemoveTopic(name)
}

// SetTopicID sets a topic's id. The zero id removes it.
func (c *Context) SetTopicID(t *Topic, id kafka.TopicID) {
	if !t.ID.IsZero() && c.byID[t.ID] == t.Name {
		delete(c.byID, t.ID)
	}
	t.ID = id
	if !id.IsZero() {
		c.byID[id] = t.Name
	}
}

// Topic returns a known topic, or nil.
func (c *Context) Topic(name string) *Topic {
	if t := c.topics[name]; t != nil && t.Known {
		return t
	}
	return nil
}

// TopicByID returns the topic with an id, or nil.
func (c *Context) TopicByID(id kafka.TopicID) *Topic {
	if id.IsZero() {
		return nil
	}
	return c.Topic(c.byID[id])
}

// Topics returns all known topics by name. The slice must not be changed, and is
// valid until a topic is added or removed.
func (c *Context) Topics() []*Topic {
	if c.sorted == nil {
		c.sorted = make([]*Topic, 0, len(c.topics))
		for _, t := range c.topics {
			if t.Known {
				c.sorted = append(c.sorted, t)
			}
		}
		slices.SortFunc(c.sorted, func(a, b *Topic) int { return cmp.Compare(a.Name, b.Name) })
	}
	return c.sorted
}

// RemoveTopic takes a topic out of memory, as Kafka does when its znode is gone (spec/controller.md §7.1 step 3).
// Partition and replica states stay, and so does the mark of SetIneligible.
func (c *Context) RemoveTopic(name string) {
	delete(c.queued, name)
	delete(c.started, name)
	t := c.topics[name]
	if t == nil {
		return
	}
	c.SetTopicID(t, kafka.TopicID{})
	if t.Known && c.sorted != nil {
		i, _ := c.searchTopic(name)
		c.sorted = slices.Delete(c.sorted, i, i+1)
	}
	t.Known, t.Damaged, t.ZKVersion, t.Czxid, t.UsedEpochs = false, false, 0, 0, 0
	kept := t.parts[:0:0]
	for _, p := range t.parts {
		p.Assigned, p.Assignment = false, kafka.ReplicaAssignment{}
		p.ClearLeadership()
		delete(c.moving, p.TopicPartition)
		if p.State != NonExistentPartition || len(p.replicas) > 0 {
			kept = append(kept, p)
		}
	}
	t.parts = kept
	if len(kept) == 0 {
		delete(c.topics, name)
	}
}

// Partitions returns the partitions a topic's assignment names, by number.
func (t *Topic) Partitions() []*Partition {
	for _, p := range t.parts {
		if !p.Assigned {
			return slices.DeleteFunc(slices.Clone(t.parts), func(p *Partition) bool { return !p.Assigned })
		}
	}
	return t.parts
}

// find returns the index of a partition, or where it belongs.
func (t *Topic) find(number int32) (int, bool) {
	if int(number) < len(t.parts) && number >= 0 && t.parts[number].Partition == number {
		return int(number), true
	}
	return slices.BinarySearchFunc(t.parts, number, func(p *Partition, n int32) int { return cmp.Compare(p.Partition, n) })
}

// Partition returns an assigned partition, or nil.
func (c *Context) Partition(tp kafka.TopicPartition) *Partition {
	p := c.RecordedPartition(tp)
	if p == nil || !p.Assigned {
		return nil
	}
	return p
}

// RecordedPartition is like Partition, but also returns a partition of a removed topic whose states remain.
func (c *Context) RecordedPartition(tp kafka.TopicPartition) *Partition {
	t := c.topics[tp.Topic]
	if t == nil {
		return nil
	}
	i, ok := t.find(tp.Partition)
	if !ok {
		return nil
	}
	return t.parts[i]
}

// SetAssignment puts a partition's replica lists into memory.
func (c *Context) SetAssignment(t *Topic, number int32, a kafka.ReplicaAssignment) *Partition {
	i, ok := t.find(number)
	if !ok {
		p := &Partition{TopicPartition: kafka.TopicPartition{Topic: t.Name, Partition: number}, Topic: t}
		t.parts = slices.Insert(t.parts, i, p)
	}
	p := t.parts[i]
	p.Assignment, p.Assigned = a, true
	return p
}

// EachPartition calls f for every assigned partition, by topic and number.
func (c *Context) EachPartition(f func(*Partition)) {
	for _, t := range c.Topics() {
		for _, p := range t.parts {
			if p.Assigned {
				f(p)
			}
		}
	}
}

// SetLeadership caches what a state znode says.
func (p *Partition) SetLeadership(l kafka.Leadership) {
	if p.HasLeadership && p.Leader != kafka.NoLeader && l.Leader == kafka.NoLeader {
		p.lastLeader, p.hasLastLeader = p.Leader, len(l.ISR) > 1 && slices.Contains(l.ISR, p.Leader)
	}
	if l.Leader != kafka.NoLeader {
		p.lastISR = nil
	}
	p.Leadership, p.HasLeadership = l, true
}

// ClearLeadership drops the cached leadership.
func (p *Partition) ClearLeadership() {
	p.Leadership, p.HasLeadership = kafka.Leadership{}, false
	p.lastISR = nil
}

// Replica returns a replica's state; one never seen is NonExistentReplica.
func (p *Partition) Replica(id kafka.BrokerID) ReplicaState {
	for i := range p.replicas {
		if p.replicas[i].broker == id {
			return p.replicas[i].state
		}
	}
	return NonExistentReplica
}

// SetReplica records a replica's state; NonExistentReplica forgets it.
func (p *Partition) SetReplica(id kafka.BrokerID, s ReplicaState) {
	i := slices.IndexFunc(p.replicas, func(r replicaEntry) bool { return r.broker == id })
	switch {
	case s == NonExistentReplica && i >= 0:
		p.replicas = slices.Delete(p.replicas, i, i+1)
	case s == NonExistentReplica:
	case i >= 0:
		p.replicas[i].state = s
	default:
		if p.replicas == nil {
			p.replicas = make([]replicaEntry, 0, max(len(p.Assignment.Replicas), 1))
		}
		p.replicas = append(p.replicas, replicaEntry{id, s})
	}
}

// ReplicasIn returns the assigned brokers whose replica is in state s, in assignment order.
func (p *Partition) ReplicasIn(s ReplicaState) []kafka.BrokerID {
	var out []kafka.BrokerID
	for _, id := range p.Assignment.Replicas {
		if p.Replica(id) == s {
			out = append(out, id)
		}
	}
	return out
}

// ReplicasOn returns every assigned replica on the given brokers, by partition.
func (c *Context) ReplicasOn(ids []kafka.BrokerID) []Replica {
	var out []Replica
	c.EachPartition(func(p *Partition) {
		for _, id := range ids {
			if slices.Contains(p.Assignment.Replicas, id) {
				out = append(out, Replica{p, id})
			}
		}
	})
	return out
}

// ---- reassignment and deletion marks

// SetMoving records whether a partition is being reassigned.
func (c *Context) SetMoving(tp kafka.TopicPartition, moving bool) {
	if moving {
		c.moving[tp] = struct{}{}
	} else {
		delete(c.moving, tp)
	}
}

// Moving reports whether a partition is being reassigned.
func (c *Context) Moving(tp kafka.TopicPartition) bool { _, ok := c.moving[tp]; return ok }

// AnyMoving reports whether some partition is being reassigned.
func (c *Context) AnyMoving() bool { return len(c.moving) > 0 }

// MovingPartitions returns the partitions being reassigned, sorted.
func (c *Context) MovingPartitions() []kafka.TopicPartition {
	return sortedKeys(c.moving, kafka.TopicPartition.Compare)
}

// Queued reports whether a topic is queued for deletion. It is always false while delete.topic.enable is off.
func (c *Context) Queued(topic string) bool { _, ok := c.queued[topic]; return ok && c.Deletion }

// Queue queues a topic for deletion.
func (c *Context) Queue(topic string) { c.queued[topic] = struct{}{} }

// QueuedTopics returns the deletion queue, sorted.
func (c *Context) QueuedTopics() []string { return sortedKeys(c.queued, cmp.Compare) }

// DeletionStarted reports whether a topic's deletion has started.
func (c *Context) DeletionStarted(topic string) bool { _, ok := c.started[topic]; return ok }

// SetDeletionStarted records that a topic's deletion has started.
func (c *Context) SetDeletionStarted(topic string) { c.started[topic] = struct{}{} }

// Ineligible reports whether a topic's deletion must wait.
func (c *Context) Ineligible(topic string) bool { _, ok := c.ineligible[topic]; return ok }

// SetIneligible marks a queued topic as ineligible for deletion. It reports whether that changed anything.
func (c *Context) SetIneligible(topic string) bool {
	if !c.Queued(topic) || c.Ineligible(topic) {
		return false
	}
	c.ineligible[topic] = struct{}{}
	return true
}

// ClearIneligible undoes SetIneligible.
func (c *Context) ClearIneligible(topic string) { delete(c.ineligible, topic) }

// IneligibleTopics returns the topics whose deletion must wait, sorted.
func (c *Context) IneligibleTopics() []string { return sortedKeys(c.ineligible, cmp.Compare) }

// ---- entries of control requests

// LeaderAndISREntry is p as a LeaderAndIsr or UpdateMetadata request carries it.
func (c *Context) LeaderAndISREntry(p *Partition, l kafka.Leadership, isNew bool) *control.PartitionState {
	s := &control.PartitionState{TopicPartition: p.TopicPartition, TopicID: p.Topic.ID, Leadership: l,
		ReplicaAssignment: p.Assignment, IsNew: isNew, Offline: c.offline(p)}
	if !c.RecoveryState {
		s.Recovery = kafka.Recovered
	}
	return s
}

// MetadataEntry is p as UpdateMetadata carries it, or nil if its leadership is not cached. If its topic is queued for
// deletion, the leader is -2, which makes brokers forget the partition (spec/controller.md §6.2).
func (c *Context) MetadataEntry(p *Partition) *control.PartitionState {
	if !p.HasLeadership {
		return nil
	}
	s := c.LeaderAndISREntry(p, p.Leadership, false)
	if c.Queued(p.TopicPartition.Topic) {
		s.Leader, s.LeaderEpoch, s.ZKVersion = kafka.LeaderDuringDelete, 0, 0
	}
	return s
}

func (c *Context) offline(p *Partition) []kafka.BrokerID {
	var out []kafka.BrokerID
	for _, id := range p.Assignment.Replicas {
		if !c.Online(p, id) {
			out = append(out, id)
		}
	}
	return out
}

// StopEntry is p as a StopReplica request carries it (spec/controller.md §6.2). With del, the broker deletes its log.
func (c *Context) StopEntry(p *Partition, del bool) control.StopPartition {
	s := control.StopPartition{TopicPartition: p.TopicPartition, LeaderEpoch: kafka.NoEpoch, Delete: del}
	switch {
	case c.Queued(p.TopicPartition.Topic):
		s.LeaderEpoch = kafka.EpochDuringDelete
	case p.HasLeadership:
		s.LeaderEpoch = p.LeaderEpoch
	}
	return s
}

func sortedKeys[K comparable](m map[K]struct{}, compare func(K, K) int) []K {
	out := slices.AppendSeq(make([]K, 0, len(m)), maps.Keys(m))
	slices.SortFunc(out, compare)
	return out
}
